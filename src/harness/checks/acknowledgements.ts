/** When clients learned of each revision and of each key's writes. Staleness is measured against these times. */
import { assert } from "../../base/assert.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { Operations } from "../history/operations.ts";
import { type AcknowledgedWrite, firstMissedNs, type RangeRead } from "./missed-writes.ts";
import { numbersOf, type Rows, sortedBy } from "./rows.ts";

/** For how many of the latest rises of the revision all acknowledgements are carried to the next epoch. */
const RECENT_RISES = 2000;

/** `key` is null unless the response is that of a write. */
type Acknowledgement = readonly [endNs: number, revision: number, key: string | null, isDelete: boolean];

export interface CarriedAcknowledgements {
  readonly responses: readonly Acknowledgement[];
  /** The revision of each member's latest serializable read. */
  readonly served: readonly (readonly [member: string, revision: number])[];
}

type Columns = Readonly<Record<"endNs" | "revision", { get(row: number): number }>>;

interface Rises {
  readonly rows: Rows;
  readonly atNs: Float64Array;
  readonly revisions: Float64Array;
}

/** The successful operations of a segment. Those that earlier ones carried over have the rows after its last. */
export class Acknowledgements {
  readonly rises: Rises;
  readonly #operations: Operations;
  readonly #earlier: CarriedAcknowledgements;
  readonly #columns: Columns;
  /** The writes that raised each key's highest acknowledged revision, so they ascend in both end time and revision. */
  readonly #writes = new Map<string, number[]>();
  readonly #keyTexts: string[] = [];

  constructor(
    operations: Operations,
    successful: Rows,
    earlier: CarriedAcknowledgements = { responses: [], served: [] },
  ) {
    this.#operations = operations;
    this.#earlier = earlier;
    const withCarried: Columns = {
      endNs: { get: (row) => this.#carriedAt(row)?.[0] ?? operations.endNs.get(row) },
      revision: { get: (row) => this.#carriedAt(row)?.[1] ?? operations.revision.get(row) },
    };
    this.#columns = earlier.responses.length === 0 ? operations : withCarried;
    const { endNs, revision } = this.#columns;
    const rows = new Int32Array(earlier.responses.length + successful.length);
    rows.set(earlier.responses.map((_, i) => operations.length + i));
    rows.set(successful, earlier.responses.length);
    this.rises = risesOf(this.#columns, rows);
    const writes = rows.filter((row) => this.#writtenKey(row) !== null);
    for (const write of sortedBy(writes, (row) => endNs.get(row))) {
      const key = this.#writtenKey(write) as string;
      const before = this.#writes.get(key);
      if (before === undefined) this.#writes.set(key, [write]);
      else if (revision.get(write) > revision.get(before.at(-1) as number)) before.push(write);
    }
  }

  /**
   * For each successful read, the time from the acknowledgement of the first write that it missed to its start, or 0.
   * For a get that is a write to its key, and for a range one to any of its keys, be it a creation or a deletion.
   */
  agesNs(reads: Rows): Float64Array {
    const isRange = (read: number): boolean => this.#operations.details(read)?.range !== undefined;
    const ofRanges = this.#rangeAgesNs(reads.filter(isRange));
    let next = 0;
    return Float64Array.from(reads, (read) => (isRange(read) ? (ofRanges[next++] as number) : this.#valueAgeNs(read)));
  }

  #valueAgeNs(read: number): number {
    const { endNs, revision } = this.#columns;
    const startNs = this.#operations.startNs.get(read);
    const writes = this.#writes.get(this.#keyOf(read)) ?? [];
    const seen = partitionPoint(writes, (write) => revision.get(write) <= revision.get(read));
    const acknowledged = partitionPoint(writes, (write) => endNs.get(write) < startNs);
    if (acknowledged <= seen) return 0;
    const isAbsentAgain = !this.#operations.hasValue(read) && this.#isDelete(writes[acknowledged - 1] as number);
    return isAbsentAgain ? 0 : startNs - endNs.get(writes[seen] as number);
  }

  #rangeAgesNs(reads: Rows): Float64Array {
    const { endNs, revision } = this.#columns;
    const ranges = Array.from(reads, (read): RangeRead => {
      const range = this.#operations.details(read)?.range;
      assert(range !== undefined, "the read has the bounds of its range", { read });
      return { from: range.from, to: range.to, revision: revision.get(read) };
    });
    const oldest = ranges.reduce((least, range) => Math.min(least, range.revision), Number.POSITIVE_INFINITY);
    const writes: AcknowledgedWrite[] = [];
    for (const [key, rows] of this.#writes)
      for (const row of rows.slice(partitionPoint(rows, (write) => revision.get(write) <= oldest)))
        writes.push({ key, revision: revision.get(row), endNs: endNs.get(row) });
    return firstMissedNs(ranges, writes).map((ns, i) =>
      Math.max(0, this.#operations.startNs.get(reads[i] as number) - ns),
    );
  }

  /**
   * What reads after `untilNs` need: the recent acknowledgements, and the first and the last that each member has
   * missed. That is exact for a member that is close behind or stands still, and otherwise can only understate an age.
   */
  carried(reads: Rows, untilNs: number): CarriedAcknowledgements {
    const { endNs, revision } = this.#columns;
    const { member, texts } = this.#operations;
    const served = new Map(this.#earlier.served);
    for (const read of reads) served.set(texts.members.text(member.get(read)), revision.get(read));
    const recent = this.rises.revisions[partitionPoint(this.rises.atNs, (atNs) => atNs < untilNs) - RECENT_RISES] ?? 0;
    const kept = new Set<number>();
    for (const rows of [this.rises.rows, ...this.#writes.values()]) {
      const firstAbove = (seen: number): number => partitionPoint(rows, (row) => revision.get(row) <= seen);
      const firstRecent = firstAbove(recent);
      for (const row of rows.slice(firstRecent)) kept.add(row);
      for (const firstMissed of Array.from(served.values(), firstAbove))
        if (firstMissed < firstRecent) kept.add(rows[firstMissed] as number).add(rows[firstRecent - 1] as number);
    }
    const responses = Array.from(
      kept,
      (row): Acknowledgement => [endNs.get(row), revision.get(row), this.#writtenKey(row), this.#isDelete(row)],
    );
    return { responses, served: [...served] };
  }

  #carriedAt(row: number): Acknowledgement | undefined {
    const { length } = this.#operations;
    return row < length ? undefined : this.#earlier.responses[row - length];
  }

  #writtenKey(row: number): string | null {
    const carried = this.#carriedAt(row);
    if (carried !== undefined) return carried[2];
    return this.#operations.changesStore(row) ? this.#keyOf(row) : null;
  }

  #isDelete(row: number): boolean {
    return this.#carriedAt(row)?.[3] ?? this.#operations.isDelete(row);
  }

  #keyOf(row: number): string {
    const code = this.#operations.key.get(row);
    this.#keyTexts[code] ??= this.#operations.texts.keys.text(code);
    return this.#keyTexts[code] as string;
  }
}

/** The times at which the highest acknowledged revision rose, and its new values. Both are ascending. */
function risesOf({ endNs, revision }: Columns, successful: Rows): Rises {
  let highest = -1;
  const rows = sortedBy(successful, (row) => endNs.get(row)).filter((row) => {
    const isRise = revision.get(row) > highest;
    if (isRise) highest = revision.get(row);
    return isRise;
  });
  return {
    rows,
    atNs: numbersOf(rows, (row) => endNs.get(row)),
    revisions: numbersOf(rows, (row) => revision.get(row)),
  };
}
