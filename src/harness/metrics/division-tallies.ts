/** Counts requests and watch events into the intervals of one division of a run, in total, by place and by side. */

import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { AccountEntry } from "../model/account.ts";
import { LOAD_ENDED_REASON } from "../model/history.ts";
import type { OperationClass } from "../model/operations.ts";
import { HEALING_NS, hasArrived, type Side, sideOf } from "../model/sides.ts";
import type { Timing } from "../model/timings.ts";
import { IntervalTallies } from "./interval-tallies.ts";
import { type Interval, isHitIn, isInIdleStep, isWithin } from "./intervals.ts";
import { type Division, Periods } from "./periods.ts";
import { Place, SidePlace } from "./places.ts";
import type { MeasuredPut } from "./puts.ts";
import { ReceivedEvents } from "./received-events.ts";
import { SideOutages } from "./side-outages.ts";
import { SpanSet } from "./span-set.ts";
import type { MeasuredRequest, PeriodTally, Tally } from "./tally.ts";

/**
 * Where a delivery counts. No field returns to an earlier value as the delivery gets later, so the deliveries between
 * two with the same place have it too.
 */
interface DeliveryPlace {
  /** The interval of the delivery, and that of the put's acknowledgement if it was earlier. */
  readonly index: number;
  readonly first: number;
  readonly side: PeriodTally | null;
  readonly isStalled: boolean;
}

function isSamePlace(a: DeliveryPlace | null, b: DeliveryPlace | null): boolean {
  return a?.index === b?.index && a?.first === b?.first && a?.side === b?.side && a?.isStalled === b?.isStalled;
}

/**
 * An operation, or the delivery of a put's event, belongs to the interval of the operation's scheduled start, unless a
 * fault started while it was in flight. Throughput alone counts an operation in the interval in which it ended, so that
 * a store that falls behind is not credited with its backlog. A side has its own rule: see `#sideIndexOf`.
 */
export class DivisionTallies {
  readonly total: IntervalTallies = new IntervalTallies();
  readonly places: Map<string, Place> = new Map();
  readonly sides: Readonly<Record<Side, SidePlace>>;
  readonly #received: ReceivedEvents;
  readonly #sideOutages = new SideOutages();
  readonly #placesOf: (member: string) => readonly string[];
  readonly #talliesByMember = new Map<string, readonly IntervalTallies[]>();
  #division: Division = new Periods([], [], 0);
  #stalled = new SpanSet([]);
  #throttled = new SpanSet([]);

  /** `placesOf` returns the places in which a request to a member counts. `watched` is as in `ReceivedEvents`. */
  constructor(placesOf: (member: string) => readonly string[] = () => [], watched: readonly string[] = []) {
    this.#received = new ReceivedEvents(watched);
    const placeOf = (side: Side): SidePlace => new SidePlace(side, this.#received, this.#sideOutages);
    this.sides = { hit: placeOf("hit"), others: placeOf("others") };
    this.#placesOf = placesOf;
  }

  /** Sets the intervals, the host's stalls and its throttling, which must cover the records that are added next. */
  cover(division: Division, stalled: SpanSet, throttled: SpanSet): void {
    this.#division = division;
    this.#stalled = stalled;
    this.#throttled = throttled;
  }

  /** Counts a request in its interval, and returns that interval's tally; null if it is in none. */
  addScheduled(request: MeasuredRequest): PeriodTally | null {
    const { name, member, outcome, intendedNs, startNs, fromNs, endNs } = request;
    const index = this.#division.intervalOf(intendedNs, endNs, request.phase);
    if (index < 0) return null;
    const interval = this.#division.intervals[index] as Interval;
    const { phase } = interval;
    const isOpenLoop = phase.loop.kind === "open";
    // A workload or a fault may send a request in an idle step, but the gaps between such requests are no outages.
    const showsOutages = isOpenLoop && !isInIdleStep(intendedNs, interval);
    const isStalled = this.#stalled.touches(intendedNs, endNs);
    const first = this.#division.intervalOf(intendedNs, intendedNs, request.phase);
    const wait = { startNs: fromNs, endNs };
    for (const tallies of this.#talliesOf(member)) {
      const period = tallies.at(this.#division, index);
      period.add(request, isStalled);
      period.of(name).overdue.add(interval, wait, outcome === "ok");
      for (let i = first; i < index; i++)
        tallies
          .ofGroup(this.#division, i)
          .of(name)
          .overdue.passOn(this.#division.intervals[i] as Interval, wait);
      if (!showsOutages) continue;
      tallies.acknowledged.add(name, phase, outcome === "ok", endNs);
      tallies.acknowledged.addFlight(name, member, outcome === "ok", fromNs, endNs);
    }
    // An error counts against the hit side even before the fault is fully in place.
    const servedNs = outcome === "ok" ? endNs : Infinity;
    const sideIndex = this.#sideIndexOf(member, first, index);
    this.#sideTally(sideIndex, member, intendedNs, servedNs)?.add(request, isStalled);
    if (outcome === "ok" && interval.faults.length > 0)
      this.#addWait({ member, startNs: intendedNs, endNs }, index, sideIndex, (period) => period.of(name));
    // A success ends the outage of the side on which its member is by then, so `addCompleted` adds it. A wait counts
    // on each side that the member was on meanwhile.
    if (showsOutages) {
      this.#sideOutages.of(interval, member)?.add(name, phase, false, endNs);
      for (let i = first; i <= Math.max(index, this.#division.latestAt(endNs)); i++) {
        const during = this.#division.intervals[i] as Interval;
        if (during.phase === phase)
          this.#sideOutages.of(during, member)?.addFlight(name, member, outcome === "ok", fromNs, endNs);
      }
    }
    const tally = this.total.at(this.#division, index);
    if (isOpenLoop) tally.startLags.record(Math.max(0, startNs - intendedNs));
    return tally;
  }

  /** Counts a success towards the throughput of the interval in which it ended, if there is one. */
  addCompleted({ name, member, intendedNs, endNs }: MeasuredRequest): void {
    const index = this.#indexOfEnd(endNs);
    if (index < 0) return;
    const isThrottled = this.#throttled.touches(endNs, endNs);
    for (const tallies of this.#talliesOf(member)) tallies.at(this.#division, index).of(name).addCompleted(isThrottled);
    const interval = this.#division.intervals[index] as Interval;
    const { phase } = interval;
    if (phase.loop.kind === "open" && (phase.mix[name] ?? 0) > 0 && !isInIdleStep(intendedNs, interval))
      this.#sideOutages.of(interval, member)?.add(name, phase, true, endNs);
    // The others' throughput includes a member that is rejoining, or it would lack that member's share of the load.
    const side = this.#sideTally(index, member, Infinity, endNs);
    side?.of(name).addCompleted(isThrottled);
    if (interval.faults.length === 0) return;
    for (const period of [...this.#timingTallies(member, index), side])
      period?.of(name).service.addArrival(interval, endNs);
  }

  /** Notes how long a success took that counts in the interval `index`, and on its side of `sideIndex`. */
  #addWait(
    { member, startNs, endNs }: Pick<Timing, "member" | "startNs" | "endNs">,
    index: number,
    sideIndex: number,
    tallyOf: (period: PeriodTally) => Tally,
  ): void {
    const { intervals } = this.#division;
    for (const period of this.#timingTallies(member, index))
      tallyOf(period).service.addWait(intervals[index] as Interval, startNs, endNs);
    const side = this.#sideTally(sideIndex, member, Infinity, endNs);
    if (side === null) return;
    const isRejoining = this.#sideTally(sideIndex, member, startNs, endNs) === null;
    if (isRejoining) tallyOf(side).rejoining++;
    else tallyOf(side).service.addWait(intervals[sideIndex] as Interval, startNs, endNs);
  }

  /** The interval in which a response arrived, or -1. The end is included, since a slice ends with its last one. */
  #indexOfEnd(endNs: number): number {
    const { intervals } = this.#division;
    const index = partitionPoint(intervals, (interval) => interval.endNs < endNs);
    return endNs < (intervals[index]?.startNs ?? Infinity) ? -1 : index;
  }

  /** Like `addScheduled`, with the timing's start as its scheduled one. Returns whether it is in an interval. */
  addTiming({ subject, member, startNs, endNs, latencyNs = endNs - startNs, outcome }: Timing): boolean {
    const first = this.#division.latestAt(startNs);
    const interval = this.#division.intervals[first];
    if (interval === undefined || !isWithin(startNs, interval)) return false;
    const index = this.#division.intervalOf(startNs, endNs, interval.phase.name);
    if (index < 0) return false;
    const isOk = outcome.kind === "ok";
    const sideIndex = this.#sideIndexOf(member, first, index);
    const side = this.#sideTally(sideIndex, member, startNs, isOk ? endNs : Infinity);
    if (isOk) this.#addWait({ member, startNs, endNs }, index, sideIndex, (period) => period.ofWorkload(subject));
    const isStalled = this.#stalled.touches(startNs, endNs);
    const reason = isOk ? "" : outcome.reason;
    for (const period of [...this.#timingTallies(member, index), side]) {
      const tally = period?.ofWorkload(subject);
      if (reason === LOAD_ENDED_REASON) tally?.addUnfinished(latencyNs);
      else tally?.add(outcome.kind, reason, latencyNs, isStalled);
    }
    if (reason !== LOAD_ENDED_REASON)
      for (const period of this.#timingTallies(member, index))
        period.ofWorkload(subject).overdue.add(this.#division.intervals[index] as Interval, { startNs, endNs }, isOk);
    return true;
  }

  /** Like `addCompleted`. */
  addCompletedTiming({ subject, member, endNs }: Timing): void {
    const index = this.#indexOfEnd(endNs);
    if (index < 0) return;
    for (const period of [...this.#timingTallies(member, index), this.#sideTally(index, member, Infinity, endNs)]) {
      if (period === null) continue;
      const tally = period.ofWorkload(subject);
      tally.addCompleted(this.#throttled.touches(endNs, endNs));
      tally.service.addArrival(this.#division.intervals[index] as Interval, endNs);
    }
  }

  /** A timing must not mark a place as loaded, or the mix would have an outage wherever it sends nothing. */
  #timingTallies(member: string, index: number): readonly PeriodTally[] {
    return this.#talliesOf(member).map((tallies) => tallies.ofGroup(this.#division, index));
  }

  /** Counts the event of a put, which watchers on `member` received at these times, in ascending order. */
  addDeliveries(put: MeasuredPut, member: string, timesNs: readonly number[]): void {
    const place = this.#placeOfDelivery(put, member, timesNs[0] as number);
    if (timesNs.length > 1 && !isSamePlace(place, this.#placeOfDelivery(put, member, timesNs.at(-1) as number))) {
      const middle = timesNs.length >> 1;
      this.addDeliveries(put, member, timesNs.slice(0, middle));
      this.addDeliveries(put, member, timesNs.slice(middle));
      return;
    }
    if (place === null) return;
    const { startNs, fromNs, acknowledgedNs } = put;
    const { index, side, isStalled } = place;
    const total = this.total.at(this.#division, index);
    for (const { deliveries, lags } of side === null ? [total] : [total, side]) {
      // A faulty server may deliver an event before its put. Reporting that is the watch check's job.
      deliveries.recordSince(fromNs, timesNs, isStalled, startNs - fromNs);
      if (acknowledgedNs !== null) lags.recordSince(acknowledgedNs, timesNs, isStalled);
    }
    this.#addWatchService(place, member, fromNs, timesNs);
  }

  /** The earliest delivery of an event shows whether the member's watchers were served during a fault. */
  #addWatchService(
    { index, first, side }: DeliveryPlace,
    member: string,
    fromNs: number,
    timesNs: readonly number[],
  ): void {
    const { intervals } = this.#division;
    const interval = intervals[index] as Interval;
    if (interval.faults.length === 0) return;
    const atNs = timesNs[0] as number;
    this.total.ofGroup(this.#division, index).watchService.addWait(interval, fromNs, atNs, timesNs.length);
    side?.watchService.addWait(
      intervals[this.#sideIndexOf(member, first, index)] as Interval,
      fromNs,
      atNs,
      timesNs.length,
    );
    const arrival = this.#indexOfEnd(atNs);
    if (arrival < 0) return;
    for (const period of [
      this.total.ofGroup(this.#division, arrival),
      this.#sideTally(arrival, member, Infinity, atNs),
    ])
      period?.watchService.addArrival(intervals[arrival] as Interval, atNs);
  }

  /** Null if the put is in no interval. */
  #placeOfDelivery(put: MeasuredPut, member: string, atNs: number): DeliveryPlace | null {
    const { intendedNs, acknowledgedNs, phase, isStandIn } = put;
    const index = this.#division.intervalOf(intendedNs, atNs, phase);
    if (index < 0) return null;
    const isStalled = this.#stalled.touches(intendedNs, atNs);
    if (acknowledgedNs === null || isStandIn) return { index, first: index, side: null, isStalled };
    const first = this.#division.intervalOf(intendedNs, Math.min(acknowledgedNs, atNs), phase);
    const own = this.#sideIndexOf(member, first, index);
    const isCounted = own >= 0 && this.#isAcknowledgedInFault(own, acknowledgedNs);
    return { index, first, side: isCounted ? this.#sideTally(own, member, intendedNs, atNs) : null, isStalled };
  }

  /** Notes that the put's event has reached the first watcher of `member`, which is owed every event. */
  addReceived({ intendedNs, acknowledgedNs, phase, isStandIn }: MeasuredPut, member: string): void {
    if (isStandIn) return;
    // Unlike that of a delivery, the interval must not depend on when the event arrived.
    const index = this.#division.intervalOf(intendedNs, acknowledgedNs ?? intendedNs, phase);
    const interval = this.#division.intervals[index];
    if (interval?.split !== undefined && this.#isAcknowledgedInFault(index, acknowledgedNs))
      this.#received.add(interval, member);
  }

  /** Counts operations of the mix that were not sent. Returns whether they are in an interval. */
  addDropped({ shape, member, count, startNs, endNs }: AccountEntry): boolean {
    const name = shape as OperationClass;
    const index = this.#division.latestAt(startNs);
    const interval = this.#division.intervals[index];
    if (interval === undefined || !isWithin(startNs, interval)) return false;
    const isStalled = this.#stalled.touches(startNs, endNs);
    const all = this.#talliesOf(member);
    for (const tallies of all) tallies.at(this.#division, index).of(name).addDropped(count, isStalled);
    for (const acknowledged of [...all.map((one) => one.acknowledged), this.#sideOutages.of(interval, member)]) {
      acknowledged?.add(name, interval.phase, false, startNs);
      acknowledged?.addFlight(name, member, false, startNs, endNs);
    }
    this.#sideTally(index, member, startNs, Infinity)?.of(name).addDropped(count, isStalled);
    return true;
  }

  /** Finds the outages up to `untilNs`. Every operation that had begun by then must have been added. */
  settle(untilNs: number): void {
    for (const tallies of [this.total, ...this.places.values(), ...Object.values(this.sides), this.#sideOutages])
      tallies.settle(untilNs, this.#division);
  }

  /**
   * The interval on whose side a wait at `member` counts, if it began in `first` and went on while faults started up to
   * `last`; -1 if there is none. That is the first in which the member was hit, or else the first that has sides, so a
   * later fault takes only what it may have caused.
   */
  #sideIndexOf(member: string, first: number, last: number): number {
    let firstWithSides = -1;
    for (let index = first; index <= last; index++) {
      const interval = this.#division.intervals[index] as Interval;
      if (isHitIn(interval, member)) return index;
      if (firstWithSides < 0 && interval.split !== undefined) firstWithSides = index;
    }
    return firstWithSides;
  }

  /**
   * The tally of the member's side in an interval. Null if there are no sides, if a hit member had served before its
   * fault was in place, or if one of the others was asked while it was still rejoining.
   */
  #sideTally(index: number, member: string, askedNs: number, servedNs: number): PeriodTally | null {
    const split = index < 0 ? undefined : this.#division.intervals[index]?.split;
    if (split === undefined) return null;
    const side = sideOf(split, member);
    if (!hasArrived(split, member, side === "hit" ? servedNs : askedNs)) return null;
    return this.sides[side].ofGroup(this.#division, index);
  }

  /**
   * Whether a put was acknowledged while the members that are hit in an interval all still were. One that hung at a
   * member until the heal, or timed out there, says nothing about the watchers of either side.
   */
  #isAcknowledgedInFault(index: number, acknowledgedNs: number | null): boolean {
    if (acknowledgedNs === null) return false;
    const { intervals } = this.#division;
    const atNs = acknowledgedNs + HEALING_NS;
    const latest = this.#division.latestAt(atNs);
    // A heal at the end of a phase starts no interval.
    if (atNs >= (intervals[latest]?.endNs ?? Infinity)) return false;
    const [first, ...later] = intervals.slice(index, latest + 1);
    return later.every((interval) => first?.split?.hit.every((member) => isHitIn(interval, member)));
  }

  /** Where a request to `member` counts: in the total, and in the member's places. */
  #talliesOf(member: string): readonly IntervalTallies[] {
    return getOrAdd(this.#talliesByMember, member, () => {
      const places = this.#placesOf(member).map((name) => getOrAdd(this.places, name, () => new Place(name)));
      for (const place of places) place.members.push(member);
      return [this.total, ...places];
    });
  }
}
