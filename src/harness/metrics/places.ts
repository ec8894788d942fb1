/** Measures the requests to each member, site and side of a fault, because pooled metrics hide one that is cut off. */

import { getOrAdd } from "../../base/get-or-add.ts";
import { sum } from "../../base/sum.ts";
import type { OperationClass } from "../model/operations.ts";
import { memberCount, memberNames, type Plan } from "../model/plan.ts";
import type { OutageSubject } from "../model/request-outages.ts";
import { hasMeasuredRequests, type MemberSide, type PlaceSummary, type SideSummary } from "../model/samples.ts";
import { SIDES, type Side } from "../model/sides.ts";
import { siteOf } from "../model/topology.ts";
import { IntervalTallies } from "./interval-tallies.ts";
import { type Interval, lengthOf, type Span, sideIn } from "./intervals.ts";
import { requestOutagesOf } from "./outages.ts";
import type { Division, LoadedTime } from "./periods.ts";
import type { ReceivedEvents } from "./received-events.ts";
import type { SideOutages } from "./side-outages.ts";
import type { Throttling } from "./throttling.ts";

/** The members that serve clients when a run begins. Those of an external cluster may have other names. */
export function plannedMembers({ target, members }: Pick<Plan, "target" | "members">): readonly string[] {
  return memberNames(memberCount(target, members));
}

/** The places in which a request to `member` counts. A cluster of one member has none, since they would add nothing. */
export function placesOf(plan: Pick<Plan, "target" | "members" | "topology">, member: string): readonly string[] {
  if (memberCount(plan.target, plan.members) === 1) return [];
  return plan.topology === undefined ? [member] : [siteOf(plan.topology, member), member];
}

/**
 * The name by which a threshold refers to one of `places`. A metric's place ends at the first dot, so a member that is
 * named after its host goes by the first label, unless another place has that label too.
 */
export function thresholdName(place: string, places: readonly string[]): string {
  const labelOf = (name: string): string => name.split(".", 1)[0] ?? name;
  return places.some((other) => other !== place && labelOf(other) === labelOf(place)) ? place : labelOf(place);
}

/** The requests to one member, or to the members of one site. */
export class Place extends IntervalTallies {
  readonly name: string;
  readonly members: string[] = [];
  /** Only summaries fill it, and each of them divides the run anew. */
  readonly #loadedTimes = new WeakMap<Division, readonly LoadedTime[]>();

  constructor(name: string) {
    super();
    this.name = name;
  }

  /** Returns null if the place had no request in the intervals. `untilHeal` is as for `Acknowledgements.gapsIn`. */
  summary(
    intervals: readonly Interval[],
    division: Division,
    percentiles: readonly number[],
    throttling?: Throttling,
    untilHeal?: readonly OutageSubject[],
  ): PlaceSummary | null {
    const summaries = this.sum(intervals).summariesIn(intervals, percentiles, throttling);
    if (!hasMeasuredRequests(summaries)) return null;
    const loaded = this.#loadedTime(division);
    const open = intervals.filter((interval) => this.#isLoaded(interval));
    return {
      name: this.name,
      members: this.members.toSorted(),
      ...summaries,
      ...requestOutagesOf(this.acknowledged.gapsIn(open, division, loaded, untilHeal)),
    };
  }

  /** A member's requests on each side of the faults. Empty for a site, and for a member that kept to one side. */
  summariesBySide(
    intervals: readonly Interval[],
    division: Division,
    percentiles: readonly number[],
  ): readonly MemberSide[] {
    const bySide = Map.groupBy(intervals, (interval) => sideIn(interval, this.name));
    if (bySide.size < SIDES.length || !this.members.includes(this.name)) return [];
    return [...bySide].flatMap(([side, own]) => {
      const summary = this.summary(own, division, percentiles);
      return summary === null ? [] : { ...summary, side, durationNs: lengthOf(own) };
    });
  }

  /** The longest outage of a class that overlaps any of the spans; null if there is none. */
  outage(what: OperationClass, spans: readonly Span[], division: Division): Span | null {
    return this.acknowledged.outage(what, spans, this.#loadedTime(division));
  }

  /** An interval in which the load went to other members is no outage of this place. */
  #isLoaded(interval: Interval): boolean {
    return interval.phase.loop.kind === "open" && this.has(interval);
  }

  #loadedTime(division: Division): readonly LoadedTime[] {
    return getOrAdd(this.#loadedTimes, division, () => {
      const own = division.intervals.filter((interval) => this.#isLoaded(interval));
      const lost = division.loaded.filter(
        ({ isClusterLost, phase }) => isClusterLost && own.some((one) => one.phase === phase),
      );
      return [...own, ...lost];
    });
  }
}

/** The requests and watchers on one side of the faults. Unlike a `Place`, it has other members in each interval. */
export class SidePlace extends IntervalTallies {
  readonly name: Side;
  readonly #received: ReceivedEvents;
  readonly #outages: SideOutages;

  constructor(name: Side, received: ReceivedEvents, outages: SideOutages) {
    super();
    this.#outages = outages;
    this.#received = received;
    this.name = name;
  }

  /** Covers those of the intervals that have sides. Returns null if none has. */
  summary(
    intervals: readonly Interval[],
    division: Division,
    percentiles: readonly number[],
    throttling?: Throttling,
  ): SideSummary | null {
    const own = intervals.filter(({ split }) => split !== undefined);
    if (own.length === 0) return null;
    const tally = this.sum(own);
    const missingEvents = sum(own.map((interval) => this.#received.missingOn(this.name, interval)));
    return {
      name: this.name,
      members: [...new Set(own.flatMap(({ split }) => split?.[this.name] ?? []))].sort(),
      ...tally.summariesIn(this.name === "hit" ? own.map(oncePlaced) : own, percentiles, throttling),
      ...this.#outages.summary(this.name, intervals, division),
      ...tally.watchSummaryIn(own, percentiles),
      ...(missingEvents > 0 && { missingEvents }),
    };
  }
}

/** The part of an interval in which a fault was in place on any of the hit members. */
function oncePlaced(interval: Interval): Interval {
  const { split, startNs, endNs } = interval;
  if (split === undefined) return interval;
  const placedNs = Math.min(...split.hit.map((member) => split.arrivedNs[member] ?? startNs));
  return { ...interval, startNs: Math.min(endNs, Math.max(startNs, placedNs)) };
}
