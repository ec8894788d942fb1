/** Lists the metrics that a plan's run can produce, so that thresholds are validated before it starts. */

import { getOrAdd } from "../../base/get-or-add.ts";
import { groupDurationMs, phaseGroups } from "../model/alternation.ts";
import type { RunEvent } from "../model/events.ts";
import {
  HEALTHY,
  joinMetricName,
  type MetricUnit,
  OPEN_LOOP,
  percentileOf,
  RELIST,
  splitMetricName,
  WHOLE_RUN,
} from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import { isExternal, mayRelist, OCCURRENCES_MAX, occurrencesOf, type Phase, type Plan } from "../model/plan.ts";
import { isSide, SIDES } from "../model/sides.ts";
import { WORKLOAD_SUBJECTS } from "../model/timings.ts";
import { hasHealthyInterval } from "./healthy.ts";
import { type Interval, measuredIntervals } from "./intervals.ts";
import type { Measure, PlannedScope } from "./measure.ts";
import { measureOf, measuresOf } from "./measures.ts";
import { hasOpenLoopInterval } from "./open-loop.ts";
import { placesOf, plannedMembers } from "./places.ts";
import { possibleSchedules, type Schedule } from "./possible-schedules.ts";
import { workloadRate } from "./workload-rates.ts";

/**
 * The parts of a plan that decide its metrics, together with the settings of any workloads that it has. Without a
 * target and members, there are none by member or site.
 */
export type MeasuredPlan = Pick<Plan, "phases" | "faults" | "apps" | "topology" | "isOfTest"> &
  Partial<Pick<Plan, "target" | "members">>;

/** The standard names of the plan's metrics over all members, with their units: the list to show to users. */
export function planMetrics(plan: Pick<Plan, "phases" | "faults" | "apps">): ReadonlyMap<string, MetricUnit> {
  return metricsIn(listedScopes(plan), isPlanned);
}

/** The part of `planMetrics` that has the subjects and intervals with which these texts begin. */
export function planMetricsFor(plan: MeasuredPlan, texts: readonly string[]): ReadonlyMap<string, MetricUnit> {
  const isNamed = ({ what, where }: PlannedScope): boolean => {
    const prefix = joinMetricName({ what, where, measure: "" });
    return texts.some((text) => text.startsWith(prefix));
  };
  return metricsIn(listedScopes(plan).filter(isNamed), isPlanned);
}

function listedScopes(plan: Pick<Plan, "phases" | "faults" | "apps">): readonly PlannedScope[] {
  // Without faults, `healthy` only repeats the open-loop phases. So does `open-loop` if there are no others.
  return plannedScopes(plan, plan.faults.length > 0, possibleSchedules(plan));
}

function isPlanned(row: Measure, scope: PlannedScope): boolean {
  return row.isPlanned?.(scope) ?? scope.phases.length > 0;
}

function metricsIn(scopes: readonly PlannedScope[], isIncluded: typeof isPlanned): Map<string, MetricUnit> {
  const metrics = new Map<string, MetricUnit>();
  for (const scope of scopes) {
    const prefix = joinMetricName({ ...scope, measure: "" });
    for (const [measure, row] of measuresOf(scope)) if (isIncluded(row, scope)) metrics.set(prefix + measure, row.unit);
  }
  return metrics;
}

/** The intervals behind each name. `healthy` and `relist` get all open-loop ones, since only a run shows their time. */
export function intervalsByName(
  plan: Pick<Plan, "phases" | "faults">,
  withPooled: boolean,
): ReadonlyMap<string, readonly Interval[]> {
  const intervals = plannedIntervals(plan);
  const byName = new Map<string, readonly Interval[]>(Map.groupBy(intervals, ({ name }) => name));
  const open = intervals.filter(({ phase }) => phase.loop.kind === "open");
  if (withPooled && hasHealthyInterval(plan)) byName.set(HEALTHY, open);
  if ((withPooled || open.length < intervals.length) && hasOpenLoopInterval(plan)) byName.set(OPEN_LOOP, open);
  if (mayRelist(plan)) byName.set(RELIST, open);
  return byName.set(WHOLE_RUN, intervals);
}

/** The names of the intervals that a threshold can have. */
export function plannedIntervalNames(plan: Pick<Plan, "phases" | "faults">): readonly string[] {
  const schedules = [plan.faults, ...possibleSchedules(plan)];
  return [...new Set(schedules.flatMap((faults) => [...intervalsByName({ ...plan, faults }, true).keys()]))];
}

function plannedScopes(
  plan: Pick<Plan, "phases" | "faults" | "apps">,
  withPooled: boolean,
  otherSchedules: readonly Schedule[],
): readonly PlannedScope[] {
  const phasesByName = new Map<string, Set<Phase>>();
  const faulted = new Set<string>();
  // Include the schedule in which every trigger fires at once, because released plans may use its interval names.
  for (const faults of [plan.faults, ...otherSchedules]) {
    for (const [where, intervals] of intervalsByName({ ...plan, faults }, withPooled)) {
      const phases = phasesByName.get(where) ?? new Set<Phase>();
      for (const { phase } of intervals) phases.add(phase);
      phasesByName.set(where, phases);
      const isFaultless = (where === HEALTHY && hasHealthyInterval(plan)) || (where === RELIST && mayRelist(plan));
      if (!isFaultless && intervals.some((interval) => interval.faults.length > 0)) faulted.add(where);
    }
  }
  return [...phasesByName].flatMap(([where, phases]) =>
    [...subjectsIn([...phases], plan), ...workloadSubjectsIn(where, [...phases], plan)].map((subject) => ({
      ...subject,
      where,
      plan,
      hasFaults: faulted.has(where),
    })),
  );
}

function* subjectsIn(
  phases: readonly Phase[],
  { apps = [] }: Pick<Plan, "apps">,
): Iterable<Pick<PlannedScope, "what" | "subject" | "phases">> {
  yield { what: "request", subject: "request", phases };
  for (const name of OPERATION_CLASSES) {
    const sending = phases.filter(({ mix }) => (mix[name] ?? 0) > 0);
    if (sending.length === 0) continue;
    yield { what: name, subject: "class", phases: sending };
    if (OPERATIONS[name].serializable) yield { what: name, subject: "serializable", phases: sending };
    if (OPERATIONS[name].request !== "put") continue;
    const open = sending.filter(({ loop }) => loop.kind === "open");
    for (const what of ["watch", "watch-lag"]) yield { what, subject: "watch", phases: open };
  }
  for (const subject of ["member", "cluster", "harness"] as const) yield { what: subject, subject, phases };
  for (const { name } of apps) yield { what: name, subject: "application", phases };
}

function workloadSubjectsIn(
  where: string,
  phases: readonly Phase[],
  plan: object,
): readonly Pick<PlannedScope, "what" | "subject" | "phases">[] {
  return WORKLOAD_SUBJECTS.map((what) => ({
    what,
    subject: "workload",
    phases: phases.filter((phase) => coversRelists({ what, where }, plan) || workloadRate(what, plan, phase) > 0),
  }));
}

/** Whether a metric counts the lists that follow cancelled watches. */
export function coversRelists({ what, where }: Pick<PlannedScope, "what" | "where">, plan: object): boolean {
  return what === "list" && mayRelist(plan) && [RELIST, OPEN_LOOP, WHOLE_RUN].includes(where);
}

/** Stands for the names of an external cluster's members, which only a run learns. No threshold can spell it. */
const OWN_NAME = "own name";
/** A plan that was written for more members than the cluster has is refused, whatever the members are called. */
const NUMBERED = /^n[1-9]\d*$/;

/** The members and sites that the plan's metrics can name. */
function planPlaces({ target, members, topology }: MeasuredPlan): ReadonlySet<string> {
  if (target === undefined || members === undefined) return new Set();
  const names = plannedMembers({ target, members });
  const all = isExternal(target) ? [...names, OWN_NAME] : names;
  return new Set(all.flatMap((member) => placesOf({ target, members, topology }, member)));
}

/** Whether an external cluster may turn out to have a member of this name. */
function mayBeOwnName(place: string | undefined): place is string {
  return place !== undefined && !isSide(place) && !NUMBERED.test(place);
}

const hasOwnNames = new WeakMap<ReadonlyMap<string, MetricUnit>, boolean>();

/** `known` as a message about the metric `name` may quote it: an external cluster has the member that it names. */
export function knownBeside(name: string, known: ReadonlyMap<string, MetricUnit>): ReadonlyMap<string, MetricUnit> {
  if (!getOrAdd(hasOwnNames, known, () => known.keys().some((metric) => metric.includes(`@${OWN_NAME}.`))))
    return known;
  const { place } = splitMetricName(name) ?? {};
  const metrics = new Map<string, MetricUnit>();
  for (const [metric, unit] of known) {
    const parts = splitMetricName(metric);
    if (parts?.place !== OWN_NAME) metrics.set(metric, unit);
    else if (mayBeOwnName(place)) metrics.set(joinMetricName({ ...parts, place }), unit);
  }
  return metrics;
}

/** A plan has thousands of names, and a suite asks for them once for each threshold and tracked metric. */
const knownByPlan = new WeakMap<MeasuredPlan, ReadonlyMap<string, MetricUnit>>();
const scheduledByPlan = new WeakMap<MeasuredPlan, ReadonlyMap<string, MetricUnit>>();

/** `planMetrics`, and their forms for each member, site and side: all that a plan can name. */
export function knownMetrics(plan: MeasuredPlan): ReadonlyMap<string, MetricUnit> {
  return getOrAdd(knownByPlan, plan, () => inAllForms(plannedScopes(plan, true, possibleSchedules(plan)), plan));
}

/** `knownMetrics` without the intervals that a run has only if a trigger fires late, or a condition heals early. */
export function scheduledMetrics(plan: MeasuredPlan): ReadonlyMap<string, MetricUnit> {
  return getOrAdd(scheduledByPlan, plan, () =>
    possibleSchedules(plan).length === 0 ? knownMetrics(plan) : inAllForms(plannedScopes(plan, true, []), plan),
  );
}

function inAllForms(pooled: readonly PlannedScope[], plan: MeasuredPlan): ReadonlyMap<string, MetricUnit> {
  const places = [...planPlaces(plan)];
  const byPlace = pooled
    .filter(({ subject }) => subject !== "watch")
    .flatMap((scope) => places.map((place) => ({ ...scope, place })));
  const sides = places.length === 0 ? [] : SIDES.filter((side) => !places.includes(side));
  const bySide = pooled
    .filter(({ hasFaults }) => hasFaults)
    .flatMap((scope) => sides.map((place) => ({ ...scope, place })));
  return metricsIn(
    [...pooled, ...byPlace, ...bySide],
    // A soak that is shortened for a trial stays valid: its thresholds on growth become inconclusive, not errors.
    (row, scope) => row.isGrowth === true || isPlanned(row, scope),
  );
}

/** The unit of a metric with any percentile; undefined when `known` has no such metric. */
export function unitOf(name: string, known: ReadonlyMap<string, MetricUnit>): MetricUnit | undefined {
  const parts = splitMetricName(name);
  if (parts === null) return known.get(name);
  const listed = percentileOf(parts.measure) === null ? parts : { ...parts, measure: "p50" };
  const unit = known.get(joinMetricName(listed));
  return unit ?? (mayBeOwnName(parts.place) ? known.get(joinMetricName({ ...listed, place: OWN_NAME })) : undefined);
}

/** Why the metric's intervals are certain to be too early or too short for it; null if they are not. */
export function whyTooShort(name: string, plan: Pick<Plan, "phases" | "faults">): string | null {
  const { where = "" } = splitMetricName(name) ?? {};
  const row = measureOf(name);
  const isOpenEnded =
    plan.phases.some((phase) => (phase.untilSteadyMs ?? phase.untilRequests ?? phase.untilFaultsEnd) !== undefined) ||
    plan.faults.some(({ until, after }) => until !== undefined || after !== undefined);
  if (row?.whyTooShort === undefined || isOpenEnded) return null;
  const reason = row.whyTooShort(intervalsByName(plan, true).get(where) ?? []);
  return reason === null ? null : `${name} ${reason}`;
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
      // Cap the count, because thresholds are also parsed for a plan that is invalid for too many repetitions.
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
