/**
 * Converts between the members' time and the clients', for runs in which the fault `clock` changed a rate. Wall clocks
 * play no part: a jump excuses nothing.
 */
import { partitionPoint } from "../../base/partition-point.ts";
import type { RunRecords } from "../history/run-history.ts";
import { CLOCK_RATE_ENTRY, type ClockRate } from "../model/clock.ts";
import type { LeaseRecord } from "../model/history.ts";
import { DETECTION_NS, Terms } from "./terms.ts";

/** The extreme rates from `startNs` to the next period. Both include the clients' rate of 1. */
interface Period {
  readonly startNs: number;
  /** Among the members that may have led, because only a leader expires leases. */
  readonly fastest: number;
  readonly slowest: number;
}

export class MemberClocks {
  readonly terms: Terms;
  readonly #periods: Period[] = [{ startNs: Number.NEGATIVE_INFINITY, fastest: 1, slowest: 1 }];

  constructor(run: Partial<Pick<RunRecords, "custom" | "identities" | "events">> = {}) {
    this.terms = new Terms(run);
    const rates = new Map<string, number>();
    const changes = (run.custom ?? []).filter(({ name }) => name === CLOCK_RATE_ENTRY);
    for (const { data, endNs } of changes.sort((a, b) => a.endNs - b.endNs)) {
      const { member, rate } = data as ClockRate;
      rates.set(member, rate);
      const leading = [...rates].flatMap(([name, own]) => (this.terms.mayHaveLed(name) ? own : []));
      this.#periods.push({ startNs: endNs, fastest: Math.max(1, ...leading), slowest: Math.min(1, ...rates.values()) });
    }
  }

  /**
   * The time until which a grant or keepalive guarantees that its lease is alive; 0 if it guarantees nothing. A deposed
   * leader steps down by its own clock, so with unequal rates it may renew a lease that its successor has expired.
   */
  readonly untilNs = (record: LeaseRecord): number => {
    const { action, outcome, startNs, endNs } = record;
    if (outcome.kind !== "ok" || outcome.ttlSeconds <= 0 || action === "time-to-live") return 0;
    const hasDrifted = action === "keepalive" && this.driftNs(startNs - DETECTION_NS, endNs) > 0;
    if (hasDrifted && this.terms.mayBeStale(record)) return 0;
    let leftNs = outcome.ttlSeconds * 1e9;
    for (const { fromNs, lengthNs, fastest } of this.#within(startNs, Number.POSITIVE_INFINITY)) {
      if (leftNs <= lengthNs * fastest) return fromNs + leftNs / fastest;
      leftNs -= lengthNs * fastest;
    }
    return 0;
  };

  /** How much time the slowest clock has counted from `startNs` to `endNs`. */
  slowestNs(startNs: number, endNs: number): number {
    return [...this.#within(startNs, endNs)].reduce((sum, { lengthNs, slowest }) => sum + lengthNs * slowest, 0);
  }

  /** How far two clocks may have drifted apart from `startNs` to `endNs`. */
  driftNs(startNs: number, endNs: number): number {
    const periods = [...this.#within(startNs, endNs)];
    return periods.reduce((sum, { lengthNs, fastest, slowest }) => sum + lengthNs * (fastest - slowest), 0);
  }

  *#within(startNs: number, endNs: number): Iterable<Period & { fromNs: number; lengthNs: number }> {
    const periods = this.#periods;
    for (let i = partitionPoint(periods, (one) => one.startNs <= startNs) - 1; i < periods.length; i++) {
      const period = periods[i] as Period;
      const fromNs = Math.max(startNs, period.startNs);
      if (fromNs > endNs) return;
      yield { ...period, fromNs, lengthNs: Math.min(endNs, periods[i + 1]?.startNs ?? endNs) - fromNs };
    }
  }
}
