/** Finds the outages of the two sides of a run's faults. */
import { getOrAdd } from "../../base/get-or-add.ts";
import type { Phase } from "../model/plan.ts";
import type { RequestOutages } from "../model/request-outages.ts";
import { type Side, sideOf } from "../model/sides.ts";
import { GapCuts } from "./gap-cuts.ts";
import { type Interval, isHitIn } from "./intervals.ts";
import { Acknowledgements, type LongestGaps, requestOutagesOf } from "./outages.ts";
import type { Division } from "./periods.ts";

/**
 * A success through any of the others ends their outage. Each hit member has its own, because a member that a later
 * fault hits may serve while the first one still does not.
 */
export class SideOutages {
  readonly #others = new Acknowledgements();
  readonly #byHitMember = new Map<string, Acknowledgements>();
  /** The members that got requests during the faults of each phase. */
  readonly #loaded = new Map<Phase, Set<string>>();
  /** The intervals in which each hit member, or the others, had load. Each summary divides the run anew. */
  readonly #times = new WeakMap<Division, Map<Acknowledgements, readonly Interval[]>>();

  /** Where an open-loop request to `member` counts; null if the interval has no sides. Notes that it got one. */
  of(interval: Interval, member: string): Acknowledgements | null {
    const isHit = isHitIn(interval, member);
    if (!isHit && interval.split === undefined) return null;
    getOrAdd(this.#loaded, interval.phase, () => new Set<string>()).add(member);
    return isHit ? getOrAdd(this.#byHitMember, member, () => new Acknowledgements()) : this.#others;
  }

  settle(untilNs: number, division: Division): void {
    for (const acknowledged of [this.#others, ...this.#byHitMember.values()]) acknowledged.settle(untilNs, division);
  }

  /** The side's longest outages that overlap those of the intervals that have sides. */
  summary(side: Side, intervals: readonly Interval[], division: Division): RequestOutages {
    const own = intervals.filter(({ split }) => split !== undefined);
    const cuts = new GapCuts(intervals, division);
    return requestOutagesOf(side === "hit" ? this.#ofHit(own, cuts, division) : this.#ofOthers(own, cuts, division));
  }

  #ofHit(intervals: readonly Interval[], cuts: GapCuts, division: Division): readonly LongestGaps[] {
    return [...this.#byHitMember].flatMap(([member, acknowledged]) => {
      const whileHit = this.#timeOf(acknowledged, division, (interval) => isHitIn(interval, member));
      return acknowledged.gapsWithin(intervals, cuts, whileHit);
    });
  }

  #ofOthers(intervals: readonly Interval[], cuts: GapCuts, division: Division): readonly LongestGaps[] {
    // An interval in which all load went to the hit members is no outage of the others.
    const isLoaded = ({ phase, split }: Interval): boolean =>
      split !== undefined && [...(this.#loaded.get(phase) ?? [])].some((member) => sideOf(split, member) === "others");
    return this.#others.gapsWithin(intervals, cuts, this.#timeOf(this.#others, division, isLoaded));
  }

  #timeOf(owner: Acknowledgements, division: Division, isOwn: (interval: Interval) => boolean): readonly Interval[] {
    const byOwner = getOrAdd(this.#times, division, () => new Map<Acknowledgements, readonly Interval[]>());
    return getOrAdd(byOwner, owner, () => division.intervals.filter(isOwn));
  }
}
