/** Places the missed thresholds of a run in time, so that a pack can quote the logs of their intervals. */

import { measuredIntervals } from "../../metrics/intervals.ts";
import { measureOf } from "../../metrics/measures.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { HEALTHY, OPEN_LOOP, splitMetricName } from "../../model/metric.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

export interface MissedInterval {
  readonly threshold: ThresholdResult;
  /** The time of the metric's interval. A wait counts until it ends, so that of a wait may reach beyond it. */
  readonly time: SpanSet;
  /** The moment in it that is most likely to show the cause. */
  readonly atNs: number;
}

/** An error shows only at its request's deadline, so a fault that began this long before it is the place to look. */
const DEADLINE_USUAL_MAX_NS = 10e9;

/** In the plan's order. A threshold whose interval the run never reached is left out. */
export function missedIntervals(
  thresholds: readonly ThresholdResult[],
  { phases }: Pick<Plan, "phases">,
  events: readonly RunEvent[],
  samples: Samples,
): readonly MissedInterval[] {
  const intervals = measuredIntervals(phases, events, samples.durationNs);
  const healsNs = events.flatMap(({ kind, atNs }) => (kind === "fault-healed" ? atNs : []));
  return thresholds.flatMap((threshold) => {
    const metric = splitMetricName(threshold.figure);
    if (threshold.verdict !== "missed" || metric === null) return [];
    const { what, where } = metric;
    const { isWait, isAfterHeal, worstPeriods } = measureOf(threshold.figure) ?? {};
    const named = intervals.filter(({ name }) => name === where);
    const pooled = intervals.filter(
      ({ faults, phase }) =>
        (where !== HEALTHY || faults.length === 0) &&
        (![HEALTHY, OPEN_LOOP].includes(where) || phase.loop.kind === "open"),
    );
    const own = named.length > 0 ? named : pooled;
    const first = own.find(({ faults }) => faults.length > 0) ?? own[0];
    if (first === undefined) return [];
    const waitNs = isWait ? (threshold.value ?? 0) : 0;
    if (isAfterHeal && healsNs.length > 0) {
      const after = healsNs.map((startNs) => ({ startNs, endNs: startNs + waitNs }));
      return { threshold, time: new SpanSet([...own, ...after]), atNs: healsNs.at(-1) as number };
    }
    const interval = new SpanSet(own);
    const worst = worstPeriods?.(samples, what).find((period) => interval.overlaps(period));
    const time = new SpanSet(worst !== undefined && waitNs > 0 ? [...own, worst] : own);
    const shownNs = interval.partsIn(worst ?? first)[0]?.startNs ?? first.startNs;
    const cause = own.findLast(({ faults, startNs }) => faults.length > 0 && startNs <= shownNs);
    const isOfCause = cause !== undefined && shownNs - cause.startNs <= DEADLINE_USUAL_MAX_NS;
    return { threshold, time, atNs: isOfCause ? cause.startNs : shownNs };
  });
}
