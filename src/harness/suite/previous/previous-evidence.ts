/** Words the comparison of an entry with the previous build, as evidence and for the entry in the history. */

import { assert } from "../../../base/assert.ts";
import { metricOf } from "../../metrics/metrics.ts";
import { EXIT } from "../../model/exit.ts";
import { formatMetric, plural } from "../../model/format.ts";
import { splitMetricName } from "../../model/metric.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { PairedMetric, PreviousBuild } from "../../model/suite-run.ts";
import { metricPhrase } from "../../report/text/metric-change.ts";
import type { Attempt } from "../attempt.ts";
import { onSharedNode } from "../result/noise.ts";
import { isOnlyStalled } from "../run/retries.ts";
import { isInflatedByStalls, notCleared, worseInAll } from "./grossly-worse.ts";
import { type BothBuilds, compareWithPrevious, isBaseline, PAIRS, type PreviousComparison } from "./previous-build.ts";

type Pairs = PreviousComparison["pairs"];

const subject = "previous build";
/** The most metrics that are listed with their values. The reports of the runs have all. */
const LISTED_MAX = 8;
const STALLED_ADVICE =
  "Run the suite again on an idle host. If the report shows saturated CPUs, the load itself causes the stalls: use a host with more cores, or reduce that entry's load in a copy of the suite.";

/** A comparison that was asked for and not completed is never a pass. `whyNotRun` explains a run that is missing. */
export function previousEvidence(runs: BothBuilds, against: string, whyNotRun: string): readonly Evidence[] {
  const { state, pairs } = compareWithPrevious(runs);
  if (state === "moot" || state === "within-margins") return [];
  const names = state === "worse" ? worseInAll(pairs) : notCleared(pairs);
  const command = runs.previous.slice(-1).map((run) => `previous build: ${run.command}`);
  const details = [...command, ...valueLines(names, pairs, against)];
  const warnings = [...failedBaselines(runs, pairs, against), ...missingIntervals(runs, pairs, against)];
  if (state === "no-worse") return [...unconfirmed(pairs, against), ...warnings];
  if (state === "worse") {
    assert(names.length > 0 && pairs.length === PAIRS, "a failure is confirmed by every pair", { pairs: pairs.length });
    const summary = `Grossly worse than the previous build in ${PAIRS} of ${PAIRS} runs: ${worstText(names, pairs, against)}`;
    const failure: Evidence = { subject, kind: "regression", summary, details };
    const isNoisy = runs.ended.some((run) => run.isNoisy === true);
    return [isNoisy ? onSharedNode(failure) : failure, ...warnings];
  }
  const open =
    names.length === 0 ? `Not compared with ${against}` : `${worstText(names, pairs, against)}; not confirmed`;
  const inconclusive = (cause: "not-comparable" | "too-few-runs", reason: string): Evidence => ({
    subject,
    kind: "inconclusive",
    cause,
    summary: `${open}: ${reason}`,
    details,
  });
  if (state === "no-baseline") {
    const last = runs.previous.at(-1);
    assert(last !== undefined, "the previous build is given up only after a run");
    const doubt = inconclusive("not-comparable", whyNoBaseline(runs, last, pairs));
    return [wasOnlySlowed(last) || isOnlyStalled(last) ? { ...doubt, advice: STALLED_ADVICE } : doubt];
  }
  if (state === "not-measured-again") return [inconclusive("not-comparable", "a later pair of runs lacks that metric")];
  return [inconclusive("too-few-runs", whyNotRun)];
}

/** What the headline of an entry that passed says about the comparison. Empty if there was none. */
export function previousRemark(runs: BothBuilds, against: string): string {
  const { state, pairs } = compareWithPrevious(runs);
  if (state === "within-margins") return ` (${against} did not need to run: every metric is within its margin)`;
  const count = plural(pairs[0]?.length ?? 0, "metric");
  return state === "no-worse" ? ` (not grossly worse than ${against} in ${count})` : "";
}

export function previousBuildOf(
  runs: BothBuilds,
  against: string,
  reportOf: (attempt: Attempt) => string | null,
): PreviousBuild {
  const { pairs } = compareWithPrevious(runs);
  const names = new Set([...worseInAll(pairs), ...notCleared(pairs), ...(pairs[0] ?? []).map(({ name }) => name)]);
  const listed = [...names].slice(0, LISTED_MAX);
  return {
    target: against,
    runs: runs.previous.map((run) => ({
      seed: run.seed,
      tookMs: run.tookMs,
      headline: run.headline,
      report: reportOf(run),
    })),
    pairs: pairs.map((pair) => listed.flatMap((name) => valuesOf(name, [pair]))),
  };
}

function whyNoBaseline({ previous }: BothBuilds, last: Attempt, pairs: Pairs): string {
  if (previous.filter(isBaseline).length > pairs.length) return "the runs share no interval with enough requests";
  const reason = wasOnlySlowed(last) ? "the host stalled" : last.headline;
  return `the previous build gave no baseline in ${plural(previous.length - pairs.length, "run")}: ${reason}`;
}

function wasOnlySlowed({ exitCode, serviceLevels }: Attempt): boolean {
  return exitCode === EXIT.pass && isInflatedByStalls(serviceLevels);
}

function unconfirmed(pairs: Pairs, against: string): readonly Evidence[] {
  const earlier = pairs.slice(0, -1);
  const names = notCleared(earlier);
  if (names.length === 0) return [];
  const worse = valuesOf(names[0] as string, earlier).length;
  const summary = `Worse than the previous build in only ${worse} of ${pairs.length} runs: ${worstText(names, earlier, against)}`;
  return [{ subject, kind: "warning", summary, details: valueLines(names, pairs, against) }];
}

/** The previous build's failures are not the target's, but the reader must know what the limits came from. */
function failedBaselines({ previous }: BothBuilds, pairs: Pairs, against: string): readonly Evidence[] {
  const failed = previous.find(({ exitCode }) => exitCode !== EXIT.pass);
  if (failed === undefined || pairs.length === 0) return [];
  const fate = isBaseline(failed) ? "was compared all the same" : "was left out";
  const summary = `A run on ${against} did not pass, and ${fate}: ${failed.headline}`;
  return [{ subject, kind: "warning", summary, details: [`previous build: ${failed.command}`] }];
}

/** Names the intervals of which nothing was compared, such as that of a fault which only one build took. */
function missingIntervals({ ended, previous }: BothBuilds, [pair]: Pairs, against: string): readonly Evidence[] {
  if (pair === undefined) return [];
  const intervalsOf = (metrics: readonly { readonly name: string }[]): readonly string[] =>
    metrics.flatMap(({ name }) => splitMetricName(name)?.where ?? []);
  const compared = new Set(intervalsOf(pair));
  const onlyIn = (run: Attempt | undefined, other: string): readonly Evidence[] => {
    const loaded = (run?.serviceLevels ?? []).filter(({ samples }) => samples > 0);
    const missing = [...new Set(intervalsOf(loaded))].filter((interval) => !compared.has(interval));
    const summary = `Not compared, because the run on ${other} has too few requests in: ${missing.join(", ")}`;
    return missing.length === 0 ? [] : [{ subject, kind: "warning", summary }];
  };
  return [...onlyIn(ended[0], against), ...onlyIn(previous.find(isBaseline), "the new build")];
}

/** The first metric, with both builds' values in the last pair. */
function worstText([name, ...others]: readonly string[], pairs: Pairs, against: string): string {
  const metric = name === undefined ? undefined : valuesOf(name, pairs).at(-1);
  assert(metric !== undefined, "a worse metric has values", { name });
  const more = others.length === 0 ? "" : `, and ${plural(others.length, "other metric")}`;
  return `${metricPhrase(metric.name)} is ${textOf([metric], "value")} (${textOf([metric], "previous")} on ${against})${more}`;
}

function valueLines(names: readonly string[], pairs: Pairs, against: string): readonly string[] {
  return names.slice(0, LISTED_MAX).map((name) => {
    const values = valuesOf(name, pairs);
    return `${name}: ${textOf(values, "value")}; on ${against}: ${textOf(values, "previous")}; limit: ${textOf(values, "limit")}`;
  });
}

function valuesOf(name: string, pairs: Pairs): readonly PairedMetric[] {
  return pairs.flatMap((pair) => pair.filter((metric) => metric.name === name));
}

function textOf(metrics: readonly PairedMetric[], field: "value" | "previous" | "limit"): string {
  return metrics.map((metric) => formatMetric(metricOf(metric.name, metric[field], 1))).join(", ");
}
