/** Measures the watchers of each member during faults, because the members of one side need not fare alike. */
import { getOrAdd } from "../../base/get-or-add.ts";
import type { MemberWatch } from "../model/samples.ts";
import type { Side } from "../model/sides.ts";
import { FaultService, HELD_MIN_NS, provingTimeOf } from "./fault-service.ts";
import { type Interval, isWithin, overlapNs, type Span, sideIn } from "./intervals.ts";
import { Latencies } from "./latencies.ts";
import { Periods } from "./periods.ts";
import type { MeasuredPut } from "./puts.ts";

class WatchTally {
  readonly member: string;
  readonly side: Side;
  readonly deliveries = new Latencies();
  readonly service = new FaultService();
  behindNs = 0;
  /** Whether one of the plan's watchers waited for an event at a time when that proves a lack of service. */
  wasOwed = false;

  constructor(member: string, side: Side) {
    this.member = member;
    this.side = side;
  }
}

export class MemberWatches {
  /** By the name of the interval, and then by side and member. */
  readonly #tallies = new Map<string, Map<string, WatchTally>>();
  #periods = new Periods([], [], 0);

  /** Sets the intervals, which must cover the records that are added next. */
  cover(periods: Periods): void {
    this.#periods = periods;
  }

  /** Adds the deliveries of an event from `member`, in ascending order, with the put whose delivery they measure. */
  addDeliveries(member: string, timesNs: readonly number[], put: MeasuredPut | null): void {
    const firstNs = timesNs[0] as number;
    const arrival = this.#provingAt(firstNs);
    if (arrival !== null) this.#tallyOf(arrival, member).service.addArrival(arrival, firstNs);
    // A put that hung at another member until the heal says nothing about this member's watchers.
    if (put === null || put.acknowledgedNs === null || put.isStandIn) return;
    const interval = this.#provingAt(put.acknowledgedNs);
    if (interval === null) return;
    const { deliveries, service } = this.#tallyOf(interval, member);
    deliveries.recordSince(put.fromNs, timesNs, false, put.startNs - put.fromNs);
    service.addWait(interval, put.acknowledgedNs, firstNs, timesNs.length);
  }

  /** Adds a time in which a watcher on `member` lacked an event that it had been owed since `owedNs`. */
  addWait(member: string, wait: Span, owedNs: number): void {
    if (wait.endNs - owedNs < HELD_MIN_NS) return;
    const { intervals } = this.#periods;
    for (let i = Math.max(0, this.#periods.latestAt(wait.startNs)); i < intervals.length; i++) {
      const interval = intervals[i] as Interval;
      if (interval.startNs >= wait.endNs) return;
      const behindNs = Math.min(wait.endNs, interval.endNs) - owedNs;
      if (interval.inPlace === undefined || overlapNs(wait, interval) === 0 || behindNs < HELD_MIN_NS) continue;
      const tally = this.#tallyOf(interval, member);
      const proving = provingTimeOf(interval.inPlace);
      tally.behindNs = Math.max(tally.behindNs, behindNs);
      tally.wasOwed ||= overlapNs(wait, proving) > 0 && Math.min(wait.endNs, proving.endNs) - owedNs >= HELD_MIN_NS;
    }
  }

  /** The members that delivered or owed events in the intervals of this name. */
  summaries(name: string, percentiles: readonly number[]): readonly MemberWatch[] {
    return [...(this.#tallies.get(name) ?? [])]
      .sort(([a], [b]) => a.localeCompare(b, "en", { numeric: true }))
      .map(([, { member, side, deliveries, service, behindNs, wasOwed }]) => {
        // The watchers of a workload have no known backlog, so only their late events show that they were owed any.
        const isSilent = wasOwed || service.isUnavailable(deliveries.histogram.count);
        const unserved = isSilent ? "stopped" : "unproven";
        const state = service.hasServed ? "served" : unserved;
        return { member, side, state, delivery: deliveries.summary(percentiles), behindNs };
      });
  }

  /** The interval with faults in whose proving time the instant lies, or null. */
  #provingAt(atNs: number): Interval | null {
    const interval = this.#periods.intervals[this.#periods.latestAt(atNs)];
    return interval?.inPlace !== undefined && isWithin(atNs, provingTimeOf(interval.inPlace)) ? interval : null;
  }

  #tallyOf(interval: Interval, member: string): WatchTally {
    const side = sideIn(interval, member);
    const own = getOrAdd(this.#tallies, interval.name, () => new Map<string, WatchTally>());
    return getOrAdd(own, `${member} ${side}`, () => new WatchTally(member, side));
  }
}
