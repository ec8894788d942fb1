import type { Operations } from "../../history/operations.ts";
import { ByRevision } from "./by-revision.ts";
import { gatheredBy, numbersOf, type Rows, rowsWhere, sortedBy } from "./rows.ts";

/** What is known of one key's writes; every list of rows in the order of their starts. */
export interface KeyFacts {
  /** Its acknowledged writes have the places from `first` to below `end`. */
  readonly first: number;
  readonly end: number;
  readonly unknownPuts: readonly number[];
  readonly unknownDeletes: readonly number[];
  readonly failedPuts: readonly number[];
}

const NOTHING: KeyFacts = { first: 0, end: 0, unknownPuts: [], unknownDeletes: [], failedPuts: [] };

/** Who wrote a value: a write that was acknowledged with that revision, one of unknown outcome, or nobody. */
export type Author =
  | { readonly kind: "known" | "unknown"; readonly row: number }
  /** The revision belongs to another write. */
  | { readonly kind: "conflict"; readonly row: number }
  /** The only put of this value certainly had no effect. */
  | { readonly kind: "failed"; readonly row: number }
  | { readonly kind: "other-revision"; readonly row: number }
  | { readonly kind: "nobody" };

const KNOWN = new WeakMap<Operations, StoreFacts>();

/**
 * What the writes of a history say about the store, indexed for the checks. An acknowledged write that changed the store has a place: those
 * of one key stand together, by revision.
 */
export class StoreFacts {
  readonly operations: Operations;
  /** Revision of the store before the first operation. */
  readonly initialRevision: number;
  /** By place, like all that follows: the write's row. */
  readonly rows: Rows;
  readonly revisions: Float64Array;
  /** The key's after it, counted over acknowledged writes alone: right if nothing of unknown outcome touched it; 0 after a delete. */
  readonly versions: Float64Array;
  readonly createRevisions: Float64Array;
  /** Acknowledged writes that changed the store, in the order of their starts; of two that claim one revision, the first. */
  readonly owners: Rows;
  /** Those that claim a revision which belongs to one that was called before. */
  readonly duplicates: Rows;
  /** All keys, in the order of their starts. */
  readonly unknownWrites: Rows;
  readonly #places: ByRevision;
  readonly #keys = new Map<number, { -readonly [Field in keyof KeyFacts]: KeyFacts[Field] }>();
  readonly #unknownPuts = new Map<number, number[]>();

  /** Made once for a history that is whole: nearly every check asks for them. */
  static of(operations: Operations, initialRevision: number): StoreFacts {
    const known = KNOWN.get(operations);
    if (known?.initialRevision === initialRevision) return known;
    const facts = new StoreFacts(operations, initialRevision);
    KNOWN.set(operations, facts);
    return facts;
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
    for (const row of writes) this.#note(row);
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
    this.#places = new ByRevision(initialRevision, known.length);
    for (const [own, { first: begin, end }] of byKey.places) {
      const facts = this.#factsOf(own);
      facts.first = begin;
      facts.end = end;
      for (let place = begin; place < end; place++) {
        const row = this.rows[place] as number;
        if (first.get(revision.get(row)) === row) this.#places.set(revision.get(row), place);
        this.#count(place, place === begin);
      }
    }
  }

  /** The revisions of acknowledged writes, each once, from the least on. */
  claims(): Float64Array {
    return numbersOf(this.owners, (row) => this.operations.revision.get(row)).sort();
  }

  /** The place of the acknowledged write of this revision, of two that claim it the one called first; -1: there is none. */
  owner(revision: number): number {
    return this.#places.get(revision);
  }

  /** The row of that write; -1: there is none. */
  ownerRow(revision: number): number {
    const place = this.owner(revision);
    return place < 0 ? place : (this.rows[place] as number);
  }

  ofKey(key: number): KeyFacts {
    return this.#keys.get(key) ?? NOTHING;
  }

  /** The write of this place put this value under this key. */
  isPutOf(place: number, key: number, value: number): boolean {
    const row = this.rows[place] as number;
    return this.#puts(row, value) && this.operations.key.get(row) === key;
  }

  /** No acknowledged write of the same key follows that of this place up to `revision`. */
  isNewest(place: number, revision: number): boolean {
    const next = place + 1;
    if (next === this.rows.length || (this.revisions[next] as number) > revision) return true;
    const { key } = this.operations;
    return key.get(this.rows[next] as number) !== key.get(this.rows[place] as number);
  }

  /** The place of the last acknowledged write of the key with a revision of at most `revision`; -1: there is none. */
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

  /** Who put this value under this key at this revision. Of several of unknown outcome, the one called first. */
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
    return other === undefined ? { kind: "nobody" } : { kind: "other-revision", row: other };
  }

  unknownPutsOf(key: number, value: number): readonly number[] {
    const puts = this.#unknownPuts.get(value);
    return puts === undefined ? [] : puts.filter((row) => this.operations.key.get(row) === key);
  }

  #puts(row: number, value: number): boolean {
    return !this.operations.isDelete(row) && this.operations.value.get(row) === value;
  }

  /** Takes in a write that is not known to have changed the store. */
  #note(row: number): void {
    const { operations } = this;
    if (operations.isOk(row)) return;
    const key = operations.key.get(row);
    const facts = this.#factsOf(key);
    if (!operations.isUnknown(row)) {
      if (!operations.isDelete(row)) (facts.failedPuts as number[]).push(row);
      return;
    }
    (operations.isDelete(row) ? (facts.unknownDeletes as number[]) : (facts.unknownPuts as number[])).push(row);
    if (operations.isDelete(row)) return;
    const value = operations.value.get(row);
    const alike = this.#unknownPuts.get(value);
    if (alike === undefined) this.#unknownPuts.set(value, [row]);
    else alike.push(row);
  }

  /** Counts the versions of a key from one place to the next. */
  #count(place: number, isFirst: boolean): void {
    const row = this.rows[place] as number;
    if (this.operations.isDelete(row)) return;
    const version = isFirst || this.operations.recreatesKey(row) ? 0 : (this.versions[place - 1] as number);
    this.versions[place] = version + 1;
    this.createRevisions[place] = (version === 0 ? this.revisions[place] : this.createRevisions[place - 1]) as number;
  }

  #factsOf(key: number): { -readonly [Field in keyof KeyFacts]: KeyFacts[Field] } {
    let facts = this.#keys.get(key);
    if (facts === undefined) {
      facts = { first: 0, end: 0, unknownPuts: [], unknownDeletes: [], failedPuts: [] };
      this.#keys.set(key, facts);
    }
    return facts;
  }
}
