/** An index of a history's writes by key and by revision, shared by the checks. */
import type { Operations } from "../../history/operations.ts";
import { ByRevision } from "./by-revision.ts";
import { gatheredBy, numbersOf, type Rows, rowsWhere, sortedBy } from "./rows.ts";

/** The writes of one key. Each list holds rows in order of start time. */
export interface KeyWrites {
  /** The key's acknowledged writes are at the positions [first, end) of the index. */
  readonly first: number;
  readonly end: number;
  readonly unknownPuts: readonly number[];
  readonly unknownDeletes: readonly number[];
  readonly failedPuts: readonly number[];
}

const NO_WRITES: KeyWrites = { first: 0, end: 0, unknownPuts: [], unknownDeletes: [], failedPuts: [] };

/**
 * The write that explains an observed value: `known` if it was acknowledged with that revision, `unknown` if its
 * outcome is unknown, `none` if the value was never written.
 */
export type Author =
  | { readonly kind: "known" | "unknown"; readonly row: number }
  /** The revision belongs to a different write. */
  | { readonly kind: "conflict"; readonly row: number }
  /** The only put of this value definitely failed. */
  | { readonly kind: "failed"; readonly row: number }
  | { readonly kind: "other-revision"; readonly row: number }
  | { readonly kind: "none" };

const CACHE = new WeakMap<Operations, WriteIndex>();

/**
 * Indexes the writes of a history. Each acknowledged write that changed the store has a position; positions are grouped
 * by key, and sorted by revision within a key.
 */
export class WriteIndex {
  readonly operations: Operations;
  /** The store's revision before the first operation. */
  readonly initialRevision: number;
  /** The row of the write at each position. The next three arrays are indexed by position too. */
  readonly rows: Rows;
  readonly revisions: Float64Array;
  /**
   * The key's version after the write, or 0 after a delete. Counts only acknowledged writes, so it is exact only if the
   * key has no write of unknown outcome.
   */
  readonly versions: Float64Array;
  readonly createRevisions: Float64Array;
  /** Acknowledged writes that changed the store, by start time. If several claim one revision, only the first. */
  readonly owners: Rows;
  /** Acknowledged writes whose revision was already claimed by a write that started earlier. */
  readonly duplicates: Rows;
  /** Writes of unknown outcome to any key, by start time. */
  readonly unknownWrites: Rows;
  readonly #positions: ByRevision;
  readonly #keys = new Map<number, { -readonly [Field in keyof KeyWrites]: KeyWrites[Field] }>();
  readonly #unknownPuts = new Map<number, number[]>();

  /** Returns the index of a complete history. Cached, because nearly every check needs it. */
  static of(operations: Operations, initialRevision: number): WriteIndex {
    const known = CACHE.get(operations);
    if (known?.initialRevision === initialRevision) return known;
    const index = new WriteIndex(operations, initialRevision);
    CACHE.set(operations, index);
    return index;
  }

  private constructor(operations: Operations, initialRevision: number) {
    this.operations = operations;
    this.initialRevision = initialRevision;
    const { id, startNs, revision, key } = operations;
    const byId = sortedBy(
      rowsWhere(operations.length, (row) => !operations.isGet(row)),
      (row) => id.get(row),
    );
    const writes = sortedBy(byId, (row) => startNs.get(row));
    this.unknownWrites = writes.filter((row) => operations.isUnknown(row));
    for (const row of writes) this.#addUnsuccessful(row);
    const known = writes.filter((row) => operations.changesStore(row));
    const first = new ByRevision(initialRevision, known.length);
    for (const row of known) if (first.get(revision.get(row)) < 0) first.set(revision.get(row), row);
    this.owners = known.filter((row) => first.get(revision.get(row)) === row);
    this.duplicates = known.filter((row) => first.get(revision.get(row)) !== row);
    const byRevision = sortedBy(known, (row) => revision.get(row));
    const byKey = gatheredBy(byRevision, (row) => key.get(row));
    this.rows = byKey.rows;
    this.revisions = numbersOf(this.rows, (row) => revision.get(row));
    this.versions = new Float64Array(this.rows.length);
    this.createRevisions = new Float64Array(this.rows.length);
    this.#positions = new ByRevision(initialRevision, known.length);
    for (const [own, { first: begin, end }] of byKey.positions) {
      const index = this.#writesOf(own);
      index.first = begin;
      index.end = end;
      for (let position = begin; position < end; position++) {
        const row = this.rows[position] as number;
        if (first.get(revision.get(row)) === row) this.#positions.set(revision.get(row), position);
        this.#deriveVersion(position, position === begin);
      }
    }
  }

  /** The distinct revisions of acknowledged writes, ascending. */
  claims(): Float64Array {
    return numbersOf(this.owners, (row) => this.operations.revision.get(row)).sort();
  }

  /** The position of the acknowledged write with this revision (the first, if several claim it), or -1. */
  owner(revision: number): number {
    return this.#positions.get(revision);
  }

  /** The row of the acknowledged write with this revision, or -1. */
  ownerRow(revision: number): number {
    const position = this.owner(revision);
    return position < 0 ? position : (this.rows[position] as number);
  }

  ofKey(key: number): KeyWrites {
    return this.#keys.get(key) ?? NO_WRITES;
  }

  /** Whether the write at `position` put this value to this key. */
  isPutOf(position: number, key: number, value: number): boolean {
    const row = this.rows[position] as number;
    return this.#puts(row, value) && this.operations.key.get(row) === key;
  }

  /** Whether the write at `position` is its key's last acknowledged write up to `revision`. */
  isNewest(position: number, revision: number): boolean {
    const next = position + 1;
    if (next === this.rows.length || (this.revisions[next] as number) > revision) return true;
    const { key } = this.operations;
    return key.get(this.rows[next] as number) !== key.get(this.rows[position] as number);
  }

  /** The position of the key's last acknowledged write at or below `revision`, or -1. */
  lastWrite(key: number, revision: number): number {
    const { first, end } = this.ofKey(key);
    let [low, high] = [first, end];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.revisions[middle] as number) <= revision) low = middle + 1;
      else high = middle;
    }
    return low === first ? -1 : low - 1;
  }

  /**
   * Finds the put of this value to this key at this revision. Of several with unknown outcome, returns the earliest.
   */
  author(key: number, value: number, revision: number): Author {
    const owner = this.owner(revision);
    if (owner >= 0)
      return { kind: this.isPutOf(owner, key, value) ? "known" : "conflict", row: this.rows[owner] as number };
    const [unknown] = this.unknownPutsOf(key, value);
    if (unknown !== undefined) return { kind: "unknown", row: unknown };
    const { failedPuts, first, end } = this.ofKey(key);
    const failed = failedPuts.find((row) => this.#puts(row, value));
    if (failed !== undefined) return { kind: "failed", row: failed };
    const other = this.rows.subarray(first, end).find((row) => this.#puts(row, value));
    return other === undefined ? { kind: "none" } : { kind: "other-revision", row: other };
  }

  unknownPutsOf(key: number, value: number): readonly number[] {
    const puts = this.#unknownPuts.get(value);
    return puts === undefined ? [] : puts.filter((row) => this.operations.key.get(row) === key);
  }

  #puts(row: number, value: number): boolean {
    return !this.operations.isDelete(row) && this.operations.value.get(row) === value;
  }

  /** Indexes a write that failed or has an unknown outcome. */
  #addUnsuccessful(row: number): void {
    const { operations } = this;
    if (operations.isOk(row)) return;
    const key = operations.key.get(row);
    const index = this.#writesOf(key);
    if (!operations.isUnknown(row)) {
      if (!operations.isDelete(row)) (index.failedPuts as number[]).push(row);
      return;
    }
    (operations.isDelete(row) ? (index.unknownDeletes as number[]) : (index.unknownPuts as number[])).push(row);
    if (operations.isDelete(row)) return;
    const value = operations.value.get(row);
    const alike = this.#unknownPuts.get(value);
    if (alike === undefined) this.#unknownPuts.set(value, [row]);
    else alike.push(row);
  }

  /** Computes the version and create revision at a position from those at the previous one. */
  #deriveVersion(position: number, isFirst: boolean): void {
    const row = this.rows[position] as number;
    if (this.operations.isDelete(row)) return;
    const version = isFirst || this.operations.recreatesKey(row) ? 0 : (this.versions[position - 1] as number);
    this.versions[position] = version + 1;
    this.createRevisions[position] = (
      version === 0 ? this.revisions[position] : this.createRevisions[position - 1]
    ) as number;
  }

  #writesOf(key: number): { -readonly [Field in keyof KeyWrites]: KeyWrites[Field] } {
    let index = this.#keys.get(key);
    if (index === undefined) {
      index = { first: 0, end: 0, unknownPuts: [], unknownDeletes: [], failedPuts: [] };
      this.#keys.set(key, index);
    }
    return index;
  }
}
