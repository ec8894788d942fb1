/** How much worse B may be than A: the default limits, and those of `--limit`. */

import { nearest } from "../../../base/nearest.ts";
import { knownMetrics, unitOf } from "../../metrics/known.ts";
import { MEASURES, measureOf } from "../../metrics/measures.ts";
import { LIMIT_MAX } from "../../model/limit.ts";
import { type MetricUnit, OPEN_LOOP, splitMetricName, standardName, WHOLE_RUN } from "../../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import type { Limit } from "./comparison.ts";
import { metricScopeOf, steadyPlan } from "./load.ts";

/** A metric, a sign, an amount, and % or x. */
export const LIMIT_FORM: RegExp = /^\s*(\S+)\s+([+-]?)\s*(\d+(?:\.\d+)?)\s*([%x])\s*$/;
/** Noise alone can exceed a smaller factor in a few pairs in a row, so that needs the statistical test. */
const FACTOR = { min: 2, max: LIMIT_MAX.factor } as const;
/**
 * The default limits, as in docs/reference/benchmarks.md. The noisier a metric is between pairs, the wider its limit.
 */
const DEFAULT_PERCENT = { cpu: 5, p50: 20, p99: 50, capacity: -20, memory: 20 } as const;

/** Server CPU per successful request, the metric that varies least between runs. */
export function cpuMetric(phase: Phase): string {
  return `request.${metricScopeOf(phase)}.cpu`;
}

/** Successful requests per second in a closed loop with the phase's mix. Only comparisons measure it. */
export function capacityMetric(phase: Phase): string {
  return `request.${metricScopeOf(phase)}.capacity`;
}

/** Renames a metric of the interval `open-loop` after the compared phase, which is a pair's only open loop. */
export function comparedName(metric: string, phase: Phase): string {
  return metric.replace(`.${OPEN_LOOP}.`, `.${metricScopeOf(phase)}.`);
}

/** The metrics of a pair's runs, with their units. `metricsOf` lists those of a plan. */
export function comparedMetrics(
  plan: Plan,
  phase: Phase,
  metricsOf: typeof knownMetrics,
): ReadonlyMap<string, MetricUnit> {
  // A comparison does not measure by member or site, or the interval `healthy`.
  const { target: _target, apps: _apps, ...pooled } = steadyPlan(plan, phase, 1, phase.durationMs);
  const intervals = [metricScopeOf(phase), WHOLE_RUN];
  const metrics = [...metricsOf(pooled)].filter(([name]) => intervals.includes(splitMetricName(name)?.where ?? ""));
  return new Map(metrics).set(capacityMetric(phase), MEASURES.capacity.unit);
}

/**
 * Returns the `explicit` limits, plus each default limit that they do not replace. Required limits come first, and
 * factors last. A factor replaces no default, which would loosen the comparison.
 */
export function withDefaultLimits(plan: Plan, phase: Phase, explicit: readonly Limit[]): readonly Limit[] {
  const [name, { mix }] = [metricScopeOf(phase), phase];
  const classes = OPERATION_CLASSES.filter((one) => (mix[one] ?? 0) > 0).sort((a, b) => (mix[b] ?? 0) - (mix[a] ?? 0));
  // In a read-heavy mix, slower writes do not move the median of all requests.
  const write = classes.length > 1 ? classes.find((one) => OPERATIONS[one].request !== "get") : undefined;
  const delivery = `watch.${name}.p50`;
  const isWatched = plan.clients.watchersPerMember > 0 && comparedMetrics(plan, phase, knownMetrics).has(delivery);
  const defaults = [
    defaultLimit(cpuMetric(phase), DEFAULT_PERCENT.cpu, true),
    defaultLimit(`request.${name}.p50`, DEFAULT_PERCENT.p50),
    ...(write === undefined ? [] : [defaultLimit(`${write}.${name}.p50`, DEFAULT_PERCENT.p50)]),
    ...(isWatched ? [defaultLimit(delivery, DEFAULT_PERCENT.p50)] : []),
    defaultLimit(`request.${name}.p99`, DEFAULT_PERCENT.p99),
    defaultLimit(capacityMetric(phase), DEFAULT_PERCENT.capacity),
    defaultLimit(`member.${name}.memory`, DEFAULT_PERCENT.memory),
  ];
  const percentages = explicit.filter(({ factor }) => factor === undefined);
  const tested = [
    ...defaults.filter(({ figure }) => !percentages.some((one) => one.figure === figure)),
    ...percentages,
  ];
  return [
    ...tested.filter(({ required }) => required),
    ...tested.filter(({ required }) => !required),
    ...explicit.filter(({ factor }) => factor !== undefined),
  ];
}

function defaultLimit(figure: string, percent: number, required = false): Limit {
  return { text: `${figure} ${percent > 0 ? "+" : ""}${percent}%`, figure, share: percent / 100, required };
}

export interface ReadLimits {
  readonly limits: readonly Limit[];
  readonly errors: readonly { readonly index: number; readonly message: string }[];
}

/** Parses the limits for comparing `phase` of `plan`. Each validation error has the index of its limit in `texts`. */
export function readLimits(texts: readonly string[], plan: Plan, phase: Phase): ReadLimits {
  const known = comparedMetrics(plan, phase, knownMetrics);
  const seen = new Set<string>();
  const read = texts.map((text) => {
    const limit = parseLimit(text, phase, known);
    if (typeof limit === "string") return limit;
    const key = `${limit.figure} ${limit.factor === undefined ? "%" : "x"}`;
    const isRepeated = seen.has(key);
    seen.add(key);
    return isRepeated ? `${limit.figure} has two limits` : limit;
  });
  return {
    limits: read.filter((one) => typeof one !== "string"),
    errors: read.flatMap((one, index) => (typeof one === "string" ? [{ index, message: one }] : [])),
  };
}

/**
 * Parses "put.steady.p99 +10%", "request.steady.capacity -10%" or "put.steady.p99 3x". Returns a string on error.
 * `known` maps the metrics of a pair's runs to their units.
 */
function parseLimit(text: string, phase: Phase, known: ReadonlyMap<string, MetricUnit>): Limit | string {
  const match = LIMIT_FORM.exec(text);
  if (match === null)
    return `"${text}" is not a limit; expected, for example, 'put.steady.p99 +10%' or 'put.steady.p99 3x'`;
  const [, written, sign, amount, suffix] = match as unknown as readonly [string, string, string, string, string];
  const name = comparedName(written, phase);
  const unit = unitOf(name, known);
  if (unit === undefined) {
    const close = nearest(name, [...known.keys()].filter(isComparable));
    return `this plan has no metric "${written}"${close === null ? "" : `; did you mean ${close}?`}`;
  }
  if (!isComparable(name)) return `${name} cannot be compared: only latency, CPU, capacity and memory can`;
  const limit = { text: text.trim(), figure: standardName(name), required: true };
  if (suffix === "x") {
    const factor = Number(amount);
    if (sign !== "" || factor < FACTOR.min || factor > FACTOR.max)
      return `${name}: a factor must be from ${FACTOR.min}x to ${FACTOR.max}x, without a sign; give a smaller limit in %`;
    return { ...limit, share: (unit === "per-second" ? 1 / factor : factor) - 1, factor };
  }
  const share = Number(amount) / 100;
  if (unit === "per-second")
    return sign === "-" && share > 0 && share < 1
      ? { ...limit, share: -share }
      : `${name}: lower is worse, so its limit must be between -100% and 0%, such as -10%`;
  if (sign === "-" || share <= 0 || share > LIMIT_MAX.share)
    return `${name}: the limit must be above 0% and at most ${LIMIT_MAX.share * 100}%`;
  return { ...limit, share };
}

function isComparable(name: string): boolean {
  return measureOf(name)?.isComparable === true;
}
