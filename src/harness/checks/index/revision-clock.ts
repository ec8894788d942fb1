/** Relates revisions to real time: when each revision was first known to exist. */
import { partitionPoint } from "../../../base/partition-point.ts";
import { numbersOf, type Rows, rowsFrom, rowsWhere, sortedBy } from "../rows.ts";
import type { IndexedHistory } from "./history.ts";
import type { KnownRevisions } from "./past.ts";

/** The linearizable requests by start, and the lowest revision from each on. */
interface LaterRequests {
  readonly rows: Rows;
  readonly lowest: Float64Array;
}

/** The responses and events that raised the highest known revision, in order of time and therefore of revision. */
export class RevisionClock {
  /** Responses whose revision needs a write that started only after they had ended, each with that write. */
  readonly premature: Map<number, number> = new Map();
  /** The highest revision of any response or event. */
  readonly lastRevision: number;
  readonly #history: IndexedHistory;
  readonly #witnesses: Rows;
  readonly #timesNs: Float64Array;
  readonly #revisions: Float64Array;
  /** Made on first use. */
  #later: LaterRequests | null = null;
  #hint = 0;

  constructor(history: IndexedHistory) {
    this.#history = history;
    const { operations, length, events } = history;
    // Each table is nearly in order, so it is cheaper to reduce them separately than to sort them together.
    const bounds = [0, operations.length, length, length + events.length];
    const tables = [0, 1, 2].map((table) =>
      this.#rises(rowsFrom(bounds[table] as number, bounds[table + 1] as number)),
    );
    const all = new Int32Array(tables.reduce((sum, rises) => sum + rises.length, 0));
    tables.reduce((at, rises) => {
      all.set(rises, at);
      return at + rises.length;
    }, 0);
    this.#witnesses = tables.find((rises) => rises.length === all.length) ?? this.#rises(all);
    this.#timesNs = numbersOf(this.#witnesses, (i) => history.endNs(i));
    this.#revisions = numbersOf(this.#witnesses, (i) => history.revision(i));
    const seen = [this.#revisions.at(-1), history.writeRevisions.at(-1)];
    this.lastRevision = Math.max(history.initialRevision, ...seen.map((revision) => revision ?? 0));
  }

  /** The response with the highest revision that ended before `ns`, or -1. */
  newestBefore(ns: number): number {
    return this.#witnesses[this.#countBefore(ns) - 1] ?? -1;
  }

  /** The highest revision that was known before `ns`. */
  revisionBefore(ns: number): number {
    const count = this.#countBefore(ns);
    if (count > 0) return this.#revisions[count - 1] as number;
    const { past, recorded } = this.#history;
    const known = past?.known.revisions[partitionPoint(past.known.timesNs, (each) => each < ns) - 1];
    return known ?? recorded.header.initialRevision;
  }

  /** The rises up to revision `cut`, from the last one that is not above `floor`. */
  knownBetween(floor: number, cut: number): KnownRevisions {
    const earlier = this.#history.past?.known ?? { revisions: [], timesNs: [] };
    const revisions = earlier.revisions.concat(Array.from(this.#revisions));
    const timesNs = earlier.timesNs.concat(Array.from(this.#timesNs));
    const begin = Math.max(0, partitionPoint(revisions, (each) => each <= floor) - 1);
    const end = partitionPoint(revisions, (each) => each <= cut);
    return { revisions: revisions.slice(begin, end), timesNs: timesNs.slice(begin, end) };
  }

  /** The highest revision that the store can have had at `ns`, according to the requests that started later. */
  revisionAfter(ns: number): number {
    const { rows, lowest } = this.#laterRequests();
    return lowest[partitionPoint(rows, (i) => this.#history.startNs(i) <= ns)] ?? Number.POSITIVE_INFINITY;
  }

  /** A time before which `revision` did not exist, according to the requests that did not see it. */
  earliestNs(revision: number): number {
    const { rows, lowest } = this.#laterRequests();
    const last = rows[partitionPoint(lowest, (each) => each < revision) - 1];
    return last === undefined ? 0 : this.#history.startNs(last);
  }

  #laterRequests(): LaterRequests {
    const history = this.#history;
    if (this.#later === null) {
      const ordered = rowsWhere(history.length, (i) => history.claim(i) !== "witness");
      const rows = sortedBy(ordered, (i) => history.startNs(i));
      const lowest = numbersOf(rows, (i) => history.revision(i) - (history.claim(i) === "write" ? 1 : 0));
      for (let at = lowest.length - 2; at >= 0; at--)
        lowest[at] = Math.min(lowest[at] as number, lowest[at + 1] as number);
      this.#later = { rows, lowest };
    }
    return this.#later;
  }

  /** The first response that proves that `revision` exists, or -1. */
  witnessOf(revision: number): number {
    return this.#witnesses[partitionPoint(this.#revisions, (each) => each < revision)] ?? -1;
  }

  /** The time by which the write of `revision` must have started. */
  deadlineNs(revision: number): number {
    return this.#timesNs[partitionPoint(this.#revisions, (each) => each < revision)] ?? Number.POSITIVE_INFINITY;
  }

  /** Requests are mostly looked up in order of their start, so a few steps from the last result usually suffice. */
  #countBefore(ns: number): number {
    const times = this.#timesNs;
    let count = this.#hint;
    while (count < this.#hint + 8 && count < times.length && (times[count] as number) < ns) count++;
    const isRight =
      (count === 0 || (times[count - 1] as number) < ns) && !(count < times.length && (times[count] as number) < ns);
    this.#hint = isRight ? count : partitionPoint(times, (each) => each < ns);
    return this.#hint;
  }

  /** A premature response is left out: its revision would make every later, correct response look stale. */
  #rises(indexes: Rows): Rows {
    const history = this.#history;
    const sorted = sortedBy(indexes, (i) => history.endNs(i));
    let highest = history.initialRevision;
    let kept = 0;
    for (let at = 0; at < sorted.length; at++) {
      const i = sorted[at] as number;
      const revision = history.revision(i);
      if (revision <= highest) continue;
      const earlier = history.writesThrough(history.writerOf(revision) === i ? revision - 1 : revision);
      const write = earlier === 0 ? -1 : (history.writes[earlier - 1] as number);
      if (write >= 0 && history.startNs(write) > history.endNs(i)) this.premature.set(i, write);
      else {
        highest = revision;
        sorted[kept++] = i;
      }
    }
    return sorted.slice(0, kept);
  }
}
