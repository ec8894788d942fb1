/** Finds the outages of the two sides of a run's faults. */
import { getOrAdd } from "../../base/get-or-add.ts";
import type { OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { SideSummary } from "../model/samples.ts";
import { type Side, sideOf } from "../model/sides.ts";
import { type Interval, isHitIn } from "./intervals.ts";
import { Acknowledgements, type BoundedOutage } from "./outages.ts";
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

  /** Notes an open-loop request. A success needs the interval in which it ended. */
  add(interval: Interval, member: string, name: OperationClass, isOk: boolean, endNs: number): void {
    const isHit = isHitIn(interval, member);
    if (!isHit && interval.split === undefined) return;
    getOrAdd(this.#loaded, interval.phase, () => new Set<string>()).add(member);
    const acknowledged = isHit ? getOrAdd(this.#byHitMember, member, () => new Acknowledgements()) : this.#others;
    acknowledged.add(name, interval.phase, isOk, endNs);
  }

  settle(untilNs: number, division: Division): void {
    for (const acknowledged of [this.#others, ...this.#byHitMember.values()]) acknowledged.settle(untilNs, division);
  }

  /** The side's longest outages that overlap the intervals. */
  summary(
    side: Side,
    intervals: readonly Interval[],
    division: Division,
  ): Pick<SideSummary, "outagesNs" | "outageNs" | "outagesUntilHeal"> {
    const outages = side === "hit" ? this.#ofHit(intervals, division) : this.#ofOthers(intervals, division);
    const longestNs: Partial<Record<BoundedOutage["subject"], number>> = {};
    for (const { subject, lengthNs } of outages) longestNs[subject] = Math.max(longestNs[subject] ?? 0, lengthNs);
    const { requests: outageNs, ...outagesNs } = longestNs;
    const outagesUntilHeal = [...new Set(outages.filter((one) => one.isUntilHeal).map((one) => one.subject))];
    return {
      outagesNs,
      ...(outageNs !== undefined && { outageNs }),
      ...(outagesUntilHeal.length > 0 && { outagesUntilHeal }),
    };
  }

  #ofHit(intervals: readonly Interval[], division: Division): readonly BoundedOutage[] {
    return [...this.#byHitMember].flatMap(([member, acknowledged]) => {
      const whileHit = division.intervals.filter((interval) => isHitIn(interval, member));
      return acknowledged.outagesWithin(intervals, whileHit);
    });
  }

  #ofOthers(intervals: readonly Interval[], division: Division): readonly BoundedOutage[] {
    // An interval in which all load went to the hit members is no outage of the others.
    const isLoaded = ({ phase, split }: Interval): boolean =>
      split !== undefined && [...(this.#loaded.get(phase) ?? [])].some((member) => sideOf(split, member) === "others");
    return this.#others.outagesWithin(intervals, division.intervals.filter(isLoaded));
  }
}
