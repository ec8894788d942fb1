/** Lists the metrics that a plan's run can produce, so that thresholds are validated before it starts. */
import { groupDurationMs, phaseGroups } from "../model/alternation.ts";
import type { RunEvent } from "../model/events.ts";
import {
  aliasName,
  DEGRADATION_METRIC,
  failoverMetric,
  type MetricUnit,
  percentileOf,
  RECOVERY_METRIC,
  STANDARD_PERCENTILES,
  splitMetricName,
  standardName,
  UNPROVOKED_METRIC,
  WHOLE_RUN,
} from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import { isIdle, type Plan } from "../model/plan.ts";
import { type Interval, measuredIntervals } from "./intervals.ts";

type Measures = Readonly<Record<string, MetricUnit>>;

const LATENCIES: Measures = {
  ...Object.fromEntries(STANDARD_PERCENTILES.map((percentile) => [`p${percentile}`, "ns"])),
  mean: "ns",
  max: "ns",
};
const REQUEST_MEASURES: Measures = { throughput: "per-second", errors: "share", ...LATENCIES };

/** The standard names of the plan's metrics, with their units: the list to show to users. */
export function planMetrics(plan: Pick<Plan, "phases" | "faults" | "apps">): ReadonlyMap<string, MetricUnit> {
  const known = new Map<string, MetricUnit>();
  const intervals = plannedIntervals(plan);
  for (const { name: where, phase } of [...intervals, ...intervals.map((one) => ({ ...one, name: WHOLE_RUN }))]) {
    const add = (what: string, measures: Measures): void => {
      for (const [measure, unit] of Object.entries(measures)) known.set(`${what}.${where}.${measure}`, unit);
    };
    const isOpen = phase.loop.kind === "open";
    const requestMeasures: Measures = isOpen ? { ...REQUEST_MEASURES, outage: "ns" } : REQUEST_MEASURES;
    add("request", { ...requestMeasures, cpu: "ns" });
    for (const one of OPERATION_CLASSES.filter((each) => (phase.mix[each] ?? 0) > 0)) {
      add(one, requestMeasures);
      if (OPERATIONS[one].serializable) add(one, { staleness: "ns" });
      if (isOpen && OPERATIONS[one].request === "put") for (const what of ["watch", "watch-lag"]) add(what, LATENCIES);
    }
    add("member", { memory: "bytes" });
    add("cluster", { elections: "count" });
  }
  if (intervals.length > 0) known.set(UNPROVOKED_METRIC, "count");
  if (plan.faults.length > 0) known.set(RECOVERY_METRIC, "ns");
  if (hasLoadBeforeFaults(plan)) known.set(DEGRADATION_METRIC, "ns");
  for (const { name, leads } of plan.apps ?? []) if (leads !== undefined) known.set(failoverMetric(name), "ns");
  return known;
}

/** `planMetrics` and their older spellings: every name that `metricsOf` can return for any run of this plan. */
export function knownMetrics(plan: Pick<Plan, "phases" | "faults" | "apps">): ReadonlyMap<string, MetricUnit> {
  const known = new Map(planMetrics(plan));
  for (const [name, unit] of [...known]) known.set(aliasName(name) ?? name, unit);
  return known;
}

/** The unit of a metric in any spelling and with any percentile; undefined when `known` has no such metric. */
export function unitOf(name: string, known: ReadonlyMap<string, MetricUnit>): MetricUnit | undefined {
  const standard = standardName(name);
  const parts = splitMetricName(standard);
  const isPercentile = parts !== null && percentileOf(parts.measure) !== null;
  return known.get(isPercentile ? `${parts.what}.${parts.where}.p50` : standard);
}

/** Whether the plan has faults, and sends its operation mix before the first of them. */
function hasLoadBeforeFaults({ phases, faults }: Pick<Plan, "phases" | "faults">): boolean {
  for (const phase of faults.length === 0 ? [] : phases) {
    const own = faults.filter((fault) => fault.phase === phase.name);
    if (!isIdle(phase)) return own.every(({ atMs, after }) => atMs > 0 || after !== undefined);
    if (own.length > 0) return false;
  }
  return false;
}

/** The intervals of a run in which everything happens exactly on schedule. */
function plannedIntervals({ phases, faults }: Pick<Plan, "phases" | "faults">): readonly Interval[] {
  const events: RunEvent[] = [];
  let startNs = 0;
  for (const group of phaseGroups(phases)) {
    // A fault of phases that alternate lasts for all of them.
    const othersMs = groupDurationMs(group) - group[0].durationMs;
    for (const { name: fault, atMs, durationMs } of faults.filter(({ phase }) => phase === group[0].name)) {
      const atNs = startNs + atMs * 1e6;
      events.push({ atNs, kind: "fault-injected", fault, members: [], description: "" });
      events.push({ atNs: atNs + (durationMs + othersMs) * 1e6, kind: "fault-healed", fault });
    }
    for (const { name, durationMs } of group) {
      events.push({ atNs: startNs, kind: "phase-started", phase: name });
      startNs += durationMs * 1e6;
      events.push({ atNs: startNs, kind: "phase-ended", phase: name });
    }
  }
  events.sort((a, b) => a.atNs - b.atNs);
  return measuredIntervals(phases, events, startNs);
}
