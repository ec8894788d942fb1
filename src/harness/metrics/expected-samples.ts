/** Estimates from a plan alone how many samples a metric will have. In doubt, the estimate is high. */

import { sum } from "../../base/sum.ts";
import { HEALTHY, type MetricName, OPEN_LOOP, WHOLE_RUN } from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import type { Phase, Plan } from "../model/plan.ts";
import { isSide } from "../model/sides.ts";
import { isWorkloadSubject, type WorkloadSubject } from "../model/timings.ts";
import { hasHealthyInterval } from "./healthy.ts";
import { type Interval, lengthOf } from "./intervals.ts";
import { coversRelists, intervalsByName } from "./known.ts";
import { hasOpenLoopInterval } from "./open-loop.ts";
import { SpanSet } from "./span-set.ts";
import { listsPerStorm, workloadRate } from "./workload-rates.ts";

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
  if (isWorkloadSubject(metric.what)) return expectedTimings(metric.what, metric, intervals, plan);
  return sum(
    intervals.map((interval) => {
      const { loop } = interval.phase;
      const perRequest = samplesPerRequest(metric, interval.phase, plan);
      if (perRequest === 0) return 0;
      if (loop.kind === "closed") return Number.POSITIVE_INFINITY;
      return (perRequest * Math.max(loop.ratePerSecond, loop.to ?? 0) * lengthOf([interval])) / 1e9;
    }),
  );
}

function expectedTimings(
  subject: WorkloadSubject,
  metric: MetricName,
  intervals: readonly Interval[],
  plan: Plan,
): number {
  const periodic = sum(intervals.map((one) => (workloadRate(subject, plan, one.phase) * lengthOf([one])) / 1e9));
  if (!coversRelists(metric, plan)) return periodic;
  const storms = Math.max(1, intervals.filter(({ faults }) => faults.length > 0).length);
  return periodic + storms * listsPerStorm(plan);
}

function samplesPerRequest({ what, place }: MetricName, { mix, ask = "any" }: Phase, plan: Plan): number {
  const isWatch = what.startsWith("watch");
  const classes = OPERATION_CLASSES.filter((name) =>
    isWatch ? OPERATIONS[name].request !== "get" : what === "request" || what === name,
  );
  const weight = sum(classes.map((name) => mix[name] ?? 0));
  if (weight === 0) return 0;
  const share = weight / sum(Object.values(mix));
  if (isWatch) return share * plan.clients.watchersPerMember * plan.members;
  const isOneOfEqualMembers = place !== undefined && !isSide(place) && ask === "any" && plan.topology === undefined;
  return isOneOfEqualMembers ? share / plan.members : share;
}
