/** Lists the metrics that a plan's run can produce, so that thresholds are validated before it starts. */

import { groupDurationMs, phaseGroups } from "../model/alternation.ts";
import type { RunEvent } from "../model/events.ts";
import { GROWTH_METRICS } from "../model/growth.ts";
import { MEASURES, type MeasureSubject } from "../model/measures.ts";
import {
  aliasName,
  DEGRADATION_METRIC,
  failoverMetric,
  joinMetricName,
  type MetricName,
  type MetricUnit,
  measureOf,
  percentileOf,
  RECOVERY_METRIC,
  STANDARD_PERCENTILES,
  splitMetricName,
  standardName,
  UNPROVOKED_METRIC,
  WHOLE_RUN,
} from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import {
  isIdle,
  memberCount,
  memberNames,
  OCCURRENCES_MAX,
  occurrencesOf,
  type Phase,
  type Plan,
} from "../model/plan.ts";
import { canShowGrowth } from "./growth.ts";
import { type Interval, measuredIntervals } from "./intervals.ts";
import { placesOf } from "./places.ts";
import { hasWarmTime } from "./warm-up.ts";

/** The parts of a plan that decide its metrics. Without a target and members, there are none by member or site. */
export type MeasuredPlan = Pick<Plan, "phases" | "faults" | "apps" | "topology"> &
  Partial<Pick<Plan, "target" | "members">>;

/** The standard names of the plan's metrics over all members, with their units: the list to show to users. */
export function planMetrics(plan: Pick<Plan, "phases" | "faults" | "apps">): ReadonlyMap<string, MetricUnit> {
  const known = new Map<string, MetricUnit>();
  const intervals = [...new Map(plannedIntervals(plan).map((interval) => [interval.name, interval])).values()];
  const phases = [...new Set(intervals.map(({ phase }) => phase))];
  for (const { name: where, phase } of [...intervals, ...phases.map((phase) => ({ name: WHOLE_RUN, phase }))]) {
    for (const [what, subject] of subjectsOf(phase))
      for (const [measure, unit] of measuresOf(subject, phase)) known.set(`${what}.${where}.${measure}`, unit);
  }
  if (intervals.length > 0) known.set(UNPROVOKED_METRIC, MEASURES["elections-without-fault"].unit);
  if (plan.faults.length > 0) known.set(RECOVERY_METRIC, MEASURES.recovery.unit);
  if (hasLoadBeforeFaults(plan)) known.set(DEGRADATION_METRIC, MEASURES.degradation.unit);
  if (phases.some(canShowGrowth)) for (const [name, unit] of GROWTH_METRICS) known.set(name, unit);
  for (const { name, leads } of plan.apps ?? [])
    if (leads !== undefined) known.set(failoverMetric(name), MEASURES.failover.unit);
  return known;
}

/** The first parts of the names of a phase's metrics, each with its subject in the table of measures. */
function* subjectsOf({ mix, loop }: Phase): Iterable<readonly [string, MeasureSubject]> {
  yield ["request", "request"];
  for (const name of OPERATION_CLASSES.filter((each) => (mix[each] ?? 0) > 0)) {
    yield [name, "class"];
    if (OPERATIONS[name].serializable) yield [name, "get-serializable"];
    if (loop.kind === "open" && OPERATIONS[name].request === "put")
      for (const what of ["watch", "watch-lag"]) yield [what, "watch"];
  }
  yield ["member", "member"];
  yield ["cluster", "cluster"];
}

/** The measures that a subject has in each interval of a phase, with their units. */
function measuresOf(subject: MeasureSubject, { loop, mix }: Phase): readonly (readonly [string, MetricUnit])[] {
  const hasReads = OPERATION_CLASSES.some((name) => OPERATIONS[name].request === "get" && (mix[name] ?? 0) > 0);
  return Object.entries(MEASURES).flatMap(([name, { subjects, only, unit }]) => {
    if (!subjects.includes(subject) || only === "run" || only === "comparisons") return [];
    if (only === "open loops" && loop.kind !== "open") return [];
    if (only === "phases with reads" && !hasReads) return [];
    const names = name === "percentile" ? STANDARD_PERCENTILES.map((percentile) => `p${percentile}`) : [name];
    return names.map((measure) => [measure, unit] as const);
  });
}

/** The members and sites that the plan's metrics can name. */
function planPlaces({ target, members, topology }: MeasuredPlan): ReadonlySet<string> {
  if (target === undefined || members === undefined) return new Set();
  const names = memberNames(memberCount(target, members));
  return new Set(names.flatMap((member) => placesOf({ target, members, topology }, member)));
}

/** `planMetrics`, their forms for each member and site, and the older spellings: every name that a plan can use. */
export function knownMetrics(plan: MeasuredPlan): ReadonlyMap<string, MetricUnit> {
  // A soak that is shortened for a trial keeps its thresholds on growth, which are then inconclusive.
  const known = new Map([...planMetrics(plan), ...GROWTH_METRICS]);
  const places = planPlaces(plan);
  for (const [name, unit] of [...known]) {
    const parts = splitMetricName(name) as MetricName;
    if (parts.what.startsWith("watch") || measureOf(name)?.byPlace !== true) continue;
    for (const place of places) known.set(joinMetricName({ ...parts, place }), unit);
  }
  for (const [name, unit] of [...known]) known.set(aliasName(name) ?? name, unit);
  return known;
}

/** The unit of a metric in any spelling and with any percentile; undefined when `known` has no such metric. */
export function unitOf(name: string, known: ReadonlyMap<string, MetricUnit>): MetricUnit | undefined {
  const standard = standardName(name);
  const parts = splitMetricName(standard);
  const isPercentile = parts !== null && percentileOf(parts.measure) !== null;
  return known.get(isPercentile ? joinMetricName({ ...parts, measure: "p50" }) : standard);
}

/** Whether the metric is a `warm-cpu` whose intervals are certain to be too early or too short for it. */
export function isNeverWarm(name: string, plan: Pick<Plan, "phases" | "faults">): boolean {
  const { where, measure } = splitMetricName(name) ?? {};
  const isOpenEnded =
    plan.phases.some(({ untilSteadyMs }) => untilSteadyMs !== undefined) ||
    plan.faults.some(({ until, after }) => until !== undefined || after !== undefined);
  if (measure !== "warm-cpu" || isOpenEnded) return false;
  return !hasWarmTime(plannedIntervals(plan).filter((interval) => where === WHOLE_RUN || interval.name === where));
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
    for (const planned of faults.filter(({ phase }) => phase === group[0].name)) {
      const { name: fault, atMs, durationMs, everyMs = 0 } = planned;
      // Thresholds are also read from a plan that is refused for its repetitions.
      const count = Math.min(OCCURRENCES_MAX, occurrencesOf(planned, group[0].durationMs));
      for (let i = 0; i < count; i++) {
        const atNs = startNs + (atMs + i * everyMs) * 1e6;
        events.push({ atNs, kind: "fault-injected", fault, members: [], description: "" });
        events.push({ atNs: atNs + (durationMs + othersMs) * 1e6, kind: "fault-healed", fault });
      }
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
