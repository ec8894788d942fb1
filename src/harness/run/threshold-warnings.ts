/** Finds the thresholds that mislead or that a plan's run cannot decide, and the metrics that it cannot supply. */

import { RECOVERY_ELECTIONS } from "../checks/liveness/liveness.ts";
import { expectedIntervals, expectedSamples, type PlannedDisruptions } from "../metrics/expected-samples.ts";
import { intervalsByName } from "../metrics/known.ts";
import { isOfApplication, measureOf } from "../metrics/measures.ts";
import { hasOpenLoopInterval } from "../metrics/open-loop.ts";
import { samplesNeeded } from "../metrics/percentiles.ts";
import { directionWarnings, typoWarnings } from "../metrics/threshold-typos.ts";
import { readThresholds } from "../metrics/thresholds.ts";
import { formatCount, formatRoughDuration, plural } from "../model/format.ts";
import { HEALTHY, joinMetricName, type MetricName, OPEN_LOOP, splitMetricName, WHOLE_RUN } from "../model/metric.ts";
import { type Plan, RATE_MAX, roleOf } from "../model/plan.ts";
import { hasStatusLeader } from "../model/roles.ts";
import { isSide } from "../model/sides.ts";
import type { BaselineThreshold } from "../model/suite-run.ts";
import type { Threshold } from "../model/threshold.ts";
import { isWorkloadSubject } from "../model/timings.ts";
import { openDurationMs, peakRate, scaled } from "../plan/scale.ts";
import type { Registry } from "../registry.ts";
import { kindOf, launchedSettings } from "./launch/extra-targets.ts";
import { outageWarnings } from "./outage-warnings.ts";

/** A remedy aims at this many times the samples that are needed, because the mix is random and some requests fail. */
const SAMPLES_MARGIN = 1.3;
/** A longer run is no practical remedy, and may need epochs. */
const SUGGESTED_MAX_SECONDS = 3600;
/** The measures that can stand in for a percentile, from the most demanding one down. */
const FALLBACKS = ["p99", "p95", "p90", "p50", "max"];

/** Why a run will have no value of a metric. */
interface Lack {
  readonly isCertain: boolean;
  /** The cause, and a remedy if there is one. */
  readonly reason: string;
}

/** Writes a setting as the user would give it. */
type SettingText = (name: "duration" | "rate", value: string) => string;

/** One line for each such threshold, with a remedy. */
export function thresholdWarnings(plan: Plan, registry: Registry): readonly string[] {
  const { thresholds } = readThresholds(plan);
  const undecided = thresholds.flatMap(({ text, figure }) => {
    const lack = lackOf(figure, plan, registry, (name, value) => `--${name} ${value}`);
    return lack === null
      ? []
      : `${text} is ${lack.isCertain ? "always" : "likely to be"} INCONCLUSIVE, because ${lack.reason}`;
  });
  const pooled = thresholds
    .filter((threshold) => !allowsAllOrNoErrors(threshold))
    .flatMap((threshold) => poolingWarning(threshold, plan) ?? []);
  return [...typoWarnings(thresholds, plan), ...pooled, ...undecided, ...outageWarnings(thresholds, plan, registry)];
}

/** One line for each misleading threshold among those that a suite holds against its history. */
export function baselineWarnings(thresholds: readonly BaselineThreshold[], plan: Plan): readonly string[] {
  const bounds = thresholds.map(({ text, metric, comparison }) => ({ text, figure: metric, comparison }));
  return [...directionWarnings(bounds), ...bounds.flatMap((bound) => poolingWarning(bound, plan) ?? [])];
}

/** No number of further successes changes the result of such a threshold. */
function allowsAllOrNoErrors({ figure, limit }: Threshold): boolean {
  return measureOf(figure)?.isErrorRate === true && (limit === 0 || limit >= 1);
}

/** A closed loop sends as many requests as the host allows, and they outweigh those of an open loop. */
function poolingWarning({ text, figure }: Pick<Threshold, "text" | "figure">, plan: Plan): string | null {
  const metric = splitMetricName(figure);
  if (metric?.where !== WHOLE_RUN || !measureOf(figure)?.isDiluted) return null;
  // Watches are measured only in open loops, and workloads keep their own pace.
  if (metric.what.startsWith("watch") || isWorkloadSubject(metric.what)) return null;
  const phases = (intervalsByName(plan, false).get(WHOLE_RUN) ?? [])
    .filter(({ faults }) => faults.length > 0 || !isSide(metric.place))
    .filter((interval) => expectedSamples(metric, [interval], plan) > 0)
    .map(({ phase }) => phase);
  const closed = phases.find(({ loop }) => loop.kind === "closed");
  if (closed === undefined || !phases.some(({ loop }) => loop.kind === "open")) return null;
  const instead = hasOpenLoopInterval(plan) ? `use ${joinMetricName({ ...metric, where: OPEN_LOOP })}, or ` : "";
  return `${text} also counts the closed-loop phase ${closed.name}, whose share of the requests grows with the host's speed: ${instead}name a phase or a fault`;
}

/** One line for each such metric among those that a suite's entry tracks, with a remedy. */
export function trackedMetricWarnings(metrics: readonly string[], plan: Plan, registry: Registry): readonly string[] {
  return metrics.flatMap((metric) => {
    const lack = lackOf(metric, plan, registry, (name, value) => `\`${name}: ${value}\``);
    return lack === null
      ? []
      : `the tracked metric ${metric} is ${lack.isCertain ? "never" : "unlikely to be"} measured, because ${lack.reason}`;
  });
}

function lackOf(figure: string, plan: Plan, registry: Registry, setting: SettingText): Lack | null {
  const metric = splitMetricName(figure);
  if (metric === null) return null;
  const role = roleOf(plan.target);
  if (metric.what === "cluster" && !isOfApplication(figure) && role !== undefined && !hasStatusLeader(role))
    return { isCertain: true, reason: `${role.name} has no leader` };

  const disruptions = plannedDisruptions(plan, registry);
  const intervals = expectedIntervals(metric.where, plan, disruptions);
  if (intervals === null) return null;
  if (intervals.length === 0 && metric.where === HEALTHY) {
    const recovery = formatRoughDuration(disruptions.recoveryNs);
    const instead = joinMetricName({ ...metric, where: hasOpenLoopInterval(plan) ? OPEN_LOOP : WHOLE_RUN });
    return {
      isCertain: true,
      reason: `the faults and ${recovery} of recovery after each leave no healthy time: start them later, or use ${instead}`,
    };
  }

  if (measureOf(figure)?.isLatency !== true) return null;
  const expected = expectedSamples(metric, intervals, plan);
  const needed = samplesNeeded(metric.measure);
  if (Math.round(expected) >= needed) return null;
  const shortage = `it needs ${plural(needed, "sample")} and gets about ${formatCount(Math.round(expected))}`;
  return { isCertain: false, reason: `${shortage}: ${samplesRemedy(metric, expected, plan, disruptions, setting)}` };
}

function samplesRemedy(
  metric: MetricName,
  expected: number,
  plan: Plan,
  disruptions: PlannedDisruptions,
  setting: SettingText,
): string {
  if (metric.what.startsWith("watch") && plan.clients.watchersPerMember === 0)
    return "add --set clients.watchersPerMember=1";
  if (expected === 0) return `send such requests in the interval ${metric.where}`;
  const factor = Math.ceil((samplesNeeded(metric.measure) * SAMPLES_MARGIN) / expected);
  const rate = Math.ceil(peakRate(plan) * factor);
  const measure = FALLBACKS.find((name) => samplesNeeded(name) * SAMPLES_MARGIN <= expected);
  const seconds = Math.ceil((openDurationMs(plan) * factor) / 1000);
  // A fault that repeats keeps its times, so not every interval grows with the plan.
  const longer = scaled(plan, { durationMs: seconds * 1000 }) ?? plan;
  const isLongEnough =
    seconds <= SUGGESTED_MAX_SECONDS &&
    expectedSamples(metric, expectedIntervals(metric.where, longer, disruptions) ?? [], longer) >=
      samplesNeeded(metric.measure);
  const isOfMix = !isWorkloadSubject(metric.what);
  const otherwise = isOfMix ? "give such requests more of the `mix`" : "let the workload send more of them";
  const options = [
    ...(isLongEnough ? [setting("duration", `${seconds}s`)] : []),
    ...(!isOfMix || rate > RATE_MAX ? [] : [setting("rate", String(rate))]),
  ];
  return [
    options.length === 0 ? otherwise : `run the plan with ${options.join(" or ")}`,
    ...(measure === undefined ? [] : [`use ${joinMetricName({ ...metric, measure })}`]),
  ].join(", or ");
}

/** A fault states its consequence only when injected. Those that delay links or stop members always have one. */
function plannedDisruptions(plan: Plan, registry: Registry): PlannedDisruptions {
  const disrupting = plan.faults.filter(({ fault }) => {
    const { onlyDelays = false, targetCommands = [] } = kindOf(fault.kind, registry) ?? {};
    return fault["app"] === undefined && (onlyDelays || targetCommands.length > 0);
  });
  return {
    faults: disrupting.map(({ name }) => name),
    recoveryNs: RECOVERY_ELECTIONS * launchedSettings(plan, registry).electionTimeoutMs * 1e6,
  };
}
