/** Finds the put behind a watch event, which may be in another segment of the history, to measure its delivery. */
import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { Phase } from "../model/plan.ts";
import { latencyStartNs } from "./latency-start.ts";

/** For how long after its segment a put can be found. */
const KEPT_NS = 120e9;

/** A put of a measured open-loop phase. */
export interface MeasuredPut {
  readonly phase: string;
  readonly intendedNs: number;
  readonly startNs: number;
  /** When its latency began: see `latencyStartNs`. */
  readonly fromNs: number;
  /** Null if the put did not succeed. */
  readonly acknowledgedNs: number | null;
  /** Set if the event's own put was released. No side counts it, because that put may have hung. */
  readonly isStandIn?: true;
}

interface IndexedSegment {
  readonly operations: Operations;
  readonly untilNs: number;
  /** The range of the measured puts' values. */
  readonly lowest: number;
  readonly highest: number;
  /** The rows of the puts that `expectedRow` does not find, by value. */
  readonly otherRows: ReadonlyMap<number, number>;
}

export class RecentPuts {
  readonly #phases: ReadonlySet<string>;
  readonly #granularityNs: number | undefined;
  readonly #segments: IndexedSegment[] = [];
  /** The range of the released puts' values, and the last of those puts. */
  #released: { readonly lowest: number; readonly highest: number; readonly last: MeasuredPut | null } | null = null;

  constructor(phases: readonly Phase[], granularityNs?: number) {
    this.#granularityNs = granularityNs;
    this.#phases = new Set(
      phases.filter(({ measured, loop }) => measured && loop.kind === "open").map(({ name }) => name),
    );
  }

  add(operations: Operations, untilNs: number): void {
    const otherRows = new Map<number, number>();
    let lowest = Infinity;
    let highest = -Infinity;
    for (let row = 0; row < operations.length; row++) {
      if (!this.#isMeasuredPut(operations, row)) continue;
      const value = operations.value.get(row);
      lowest = Math.min(lowest, value);
      highest = Math.max(highest, value);
      if (expectedRow(operations, value) !== row) otherRows.set(value, row);
    }
    if (lowest <= highest) this.#segments.push({ operations, untilNs, lowest, highest, otherRows });
  }

  /** Releases the puts that are too old for the events after `nowNs`. */
  release(nowNs: number): void {
    while ((this.#segments[0]?.untilNs ?? Infinity) < nowNs - KEPT_NS) {
      const segment = this.#segments.shift() as IndexedSegment;
      const { lowest, highest } = segment;
      const put = this.#find(segment, highest);
      const last = put === null ? null : ({ ...put, isStandIn: true } as const);
      this.#released = { lowest: this.#released?.lowest ?? lowest, highest, last };
    }
  }

  /**
   * The put behind an event, or null if it is not measured. The last released put stands in for the earlier ones, so
   * that the slowest deliveries count with a lower bound rather than not at all.
   */
  behind(events: WatchEvents, row: number): MeasuredPut | null {
    if (events.isDelete(row)) return null;
    const value = events.value.get(row);
    for (const segment of this.#segments) {
      // Only numbers have the same code in every table of texts.
      const put = value >= 0 || segment.operations.texts === events.texts ? this.#find(segment, value) : null;
      if (put !== null) return put;
    }
    const released = this.#released;
    return released !== null && value >= Math.max(0, released.lowest) && value <= released.highest
      ? released.last
      : null;
  }

  #find({ operations, lowest, highest, otherRows }: IndexedSegment, value: number): MeasuredPut | null {
    if (value < lowest || value > highest) return null;
    const row = otherRows.get(value) ?? expectedRow(operations, value);
    if (row < 0 || row >= operations.length) return null;
    if (!this.#isMeasuredPut(operations, row) || operations.value.get(row) !== value) return null;
    return {
      phase: operations.texts.phases.text(operations.phase.get(row)),
      intendedNs: operations.intendedNs.get(row),
      startNs: operations.startNs.get(row),
      fromNs: latencyStartNs(operations, row, this.#granularityNs),
      acknowledgedNs: operations.isOk(row) ? operations.endNs.get(row) : null,
    };
  }

  #isMeasuredPut(operations: Operations, row: number): boolean {
    if (operations.isGet(row) || operations.isDelete(row)) return false;
    return this.#phases.has(operations.texts.phases.text(operations.phase.get(row)));
  }
}

/** The load generator's puts write their own ids, which are consecutive. */
function expectedRow(operations: Operations, value: number): number {
  return value - operations.id.get(0);
}
