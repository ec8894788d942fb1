/** The interval `healthy`: all measured open-loop time outside faults and the recovery from them. */
import { partitionPoint } from "../../base/partition-point.ts";
import { HEALTHY } from "../model/metric.ts";
import { isIdle, type Plan } from "../model/plan.ts";
import type { Interval, TimedPhase } from "./intervals.ts";
import { hasBuiltInInterval } from "./open-loop.ts";
import type { Division } from "./periods.ts";
import type { SpanSet } from "./span-set.ts";

/** Whether a plan's metrics have the interval. A measured phase or a fault of that name keeps it for itself. */
export function hasHealthyInterval(plan: Pick<Plan, "phases" | "faults">): boolean {
  return hasBuiltInInterval(HEALTHY, plan);
}

/** The parts of the interval, which all share one tally. */
export class HealthyTime implements Division {
  readonly intervals: readonly Interval[];
  readonly groups: readonly number[];
  readonly loaded: readonly Interval[];
  /** Empty, because `loaded` already leaves out the part of a gap that lies in a fault. */
  readonly injectionsNs: readonly number[] = [];
  readonly #disrupted: SpanSet;

  /** `open` are the measured open-loop phases, sorted by time. `disrupted` is all time in faults and their recovery. */
  constructor(open: readonly TimedPhase[], disrupted: SpanSet) {
    this.intervals = open.flatMap((timed) =>
      disrupted.gapsIn(timed).map((span) => ({ ...timed, ...span, name: HEALTHY, faults: [] })),
    );
    this.groups = this.intervals.map(() => (this.intervals[0] as Interval).startNs);
    this.loaded = this.intervals.filter(({ phase }) => !isIdle(phase));
    this.#disrupted = disrupted;
  }

  latestAt(atNs: number): number {
    return partitionPoint(this.intervals, ({ startNs }) => startNs <= atNs) - 1;
  }

  /** A request that is in flight when a fault starts belongs to the fault. */
  intervalOf(startNs: number, endNs: number, phase: string): number {
    if (this.#disrupted.touches(startNs, endNs)) return -1;
    const latest = this.latestAt(startNs);
    if (this.intervals[latest]?.phase.name === phase) return latest;
    // A request may be scheduled just after the end of its phase.
    return this.intervals[latest - 1]?.phase.name === phase ? latest - 1 : -1;
  }
}
