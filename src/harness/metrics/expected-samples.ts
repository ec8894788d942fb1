/** Estimates from a plan alone how many samples a metric will have. In doubt, the estimate is high. */

import { sum } from "../../base/sum.ts";
import { upperHalfShare } from "../model/key-distribution.ts";
import { HEALTHY, type MetricName, OPEN_LOOP, WHOLE_RUN } from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { Phase, Plan } from "../model/plan.ts";
import { isSide } from "../model/sides.ts";
import { isWorkloadSubject } from "../model/timings.ts";
import { hasHealthyInterval } from "./healthy.ts";
import { type Interval, lengthOf } from "./intervals.ts";
import { coversRelists, intervalsByName } from "./known.ts";
import { hasOpenLoopInterval } from "./open-loop.ts";
import { SpanSet } from "./span-set.ts";
import { listsPerStorm, workloadRate } from "./workload-rates.ts";

type Subject = Pick<MetricName, "what" | "place">;

/** The faults that are certain to take their time, and that of the recovery, from the interval `healthy`. */
export interface PlannedDisruptions {
  readonly faults: readonly string[];
  readonly recoveryNs: number;
}

/** The parts of the interval `where`. Null if a trigger or a condition decides them. */
export function expectedIntervals(
  where: string,
  plan: Plan,
  disruptions: PlannedDisruptions,
): readonly Interval[] | null {
  const faults = plan.faults.filter(({ after, until }) => (after ?? until) === undefined);
  const intervals = intervalsByName({ ...plan, faults }, true).get(where) ?? [];
  if (where === HEALTHY && hasHealthyInterval(plan)) {
    const disrupted = new SpanSet(
      intervals
        .filter((interval) => interval.faults.some((name) => disruptions.faults.includes(name)))
        .map(({ startNs, endNs }) => ({ startNs, endNs: endNs + disruptions.recoveryNs })),
    );
    return intervals.flatMap((interval) => disrupted.gapsIn(interval).map((gap) => ({ ...interval, ...gap })));
  }
  const spansFaults = where === WHOLE_RUN || (where === OPEN_LOOP && hasOpenLoopInterval(plan));
  return spansFaults || faults.length === plan.faults.length ? intervals : null;
}

/** The requests or watch events of a latency metric in these intervals. Infinite if a closed loop sends any. */
export function expectedSamples(metric: MetricName, intervals: readonly Interval[], plan: Plan): number {
  const periodic = sum(intervals.map((one) => (samplesPerSecond(metric, one.phase, plan) * lengthOf([one])) / 1e9));
  if (!coversRelists(metric, plan)) return periodic;
  const storms = Math.max(1, intervals.filter(({ faults }) => faults.length > 0).length);
  return periodic + storms * listsPerStorm(plan);
}

/** The rate of a metric's samples in a phase, without relists. Infinite if a closed loop sends any. */
export function samplesPerSecond(metric: Subject, phase: Phase, plan: Plan): number {
  if (isWorkloadSubject(metric.what)) return workloadRate(metric.what, plan, phase);
  const { loop } = phase;
  const perRequest = samplesPerRequest(metric, phase, plan);
  if (perRequest === 0) return 0;
  return loop.kind === "closed" ? Number.POSITIVE_INFINITY : perRequest * Math.max(loop.ratePerSecond, loop.to ?? 0);
}

/** The samples that one request of the phase's mix yields on average. 0 for a workload, which keeps its own pace. */
export function samplesPerRequest({ what, place }: Subject, { mix, via = "any" }: Phase, plan: Plan): number {
  if (what.startsWith("watch")) return writtenShare(mix) * watchersPerPut(plan);
  const share = shareOf(mix, (name) => what === "request" || what === name);
  const isOneOfEqualMembers = place !== undefined && !isSide(place) && via === "any" && plan.topology === undefined;
  return isOneOfEqualMembers ? share / plan.members : share;
}

function shareOf(mix: Phase["mix"], counts: (name: OperationClass) => boolean): number {
  const weight = sum(OPERATION_CLASSES.filter(counts).map((name) => mix[name] ?? 0));
  return weight === 0 ? 0 : weight / sum(Object.values(mix));
}

/** The share of the requests that write a value. The events of deletes are not timed. */
function writtenShare(mix: Phase["mix"]): number {
  const puts = shareOf(mix, (name) => OPERATIONS[name].request === "put" && !OPERATIONS[name].conditional);
  const updates = shareOf(mix, (name) => name === "update");
  if (updates === 0) return puts;
  // An update's comparison fails if the last write of its key was unconditional.
  const writes = shareOf(mix, (name) => OPERATIONS[name].request !== "get");
  return puts + (updates * shareOf(mix, (name) => OPERATIONS[name].conditional)) / writes;
}

/** Without `watchedKeys`, every second watcher of a member covers only the upper half of the keys. */
function watchersPerPut({ clients: { watchersPerMember, watchedKeys = null }, keys, members }: Plan): number {
  if (watchedKeys !== null) return members * watchersPerMember * Math.min(1, watchedKeys / keys.count);
  const ofUpperHalf = Math.floor(watchersPerMember / 2);
  return members * (watchersPerMember - ofUpperHalf + ofUpperHalf * upperHalfShare(keys));
}
