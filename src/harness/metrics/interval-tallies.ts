/** The tallies and the outages of a set of requests in each interval of a run. */
import { getOrAdd } from "../../base/get-or-add.ts";
import type { Interval } from "./intervals.ts";
import { Acknowledgements } from "./outages.ts";
import type { Division } from "./periods.ts";
import { PeriodTally } from "./tally.ts";

/** Intervals are identified by their start, which stays the same while the run goes on. */
export class IntervalTallies {
  readonly acknowledged: Acknowledgements = new Acknowledgements();
  readonly #byGroup = new Map<number, PeriodTally>();
  readonly #used = new Set<number>();
  /** Consecutive requests are mostly in the same interval. */
  #latest: { readonly interval: Interval; readonly tally: PeriodTally } | null = null;

  /** The tally to which the requests of an interval are added. */
  at(division: Division, index: number): PeriodTally {
    const interval = division.intervals[index] as Interval;
    if (this.#latest?.interval !== interval) {
      this.#used.add(interval.startNs);
      this.#latest = { interval, tally: this.ofGroup(division, index) };
    }
    return this.#latest.tally;
  }

  /** The tally of an interval, without noting that requests were sent in it. */
  ofGroup({ groups }: Division, index: number): PeriodTally {
    return getOrAdd(this.#byGroup, groups[index] as number, () => new PeriodTally());
  }

  /** Whether any request was counted in the interval. */
  has({ startNs }: Interval): boolean {
    return this.#used.has(startNs);
  }

  /** The sum over `intervals`, which must cover whole groups. */
  sum(intervals: readonly Interval[]): PeriodTally {
    return PeriodTally.sum(intervals.flatMap(({ startNs }) => this.#byGroup.get(startNs) ?? []));
  }

  /** Releases the detail that no summary needs. Every success up to `untilNs` must have been added. */
  settle(untilNs: number, division: Division): void {
    this.acknowledged.settle(untilNs, division);
    this.#latest = null;
    for (const [startNs, tally] of this.#byGroup) {
      const group = division.groups[division.latestAt(startNs)] ?? startNs;
      if (group === startNs) continue;
      this.#byGroup.set(group, PeriodTally.sum([this.#byGroup.get(group) ?? new PeriodTally(), tally]));
      this.#byGroup.delete(startNs);
    }
  }
}
