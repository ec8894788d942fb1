/**
 * Stores a list as its difference from earlier lists, without loss. Both sides remember, for each key, the pair that
 * last followed it. A pair that follows the same key again is only counted, and any other is spelled out. Nothing is
 * assumed about the order of the keys, so a list with misplaced or repeated keys reads back as it was.
 */
import type { RecordedKeyValue } from "../model/calls.ts";
import type { ListRecord } from "../model/history.ts";
import { type Fields, invalidField, nonNegative, object, RecordError, show, text } from "./fields.ts";
import { bytesSavedBy, LISTED_KEY_BYTES } from "./record-lists.ts";
import { readList } from "./records.ts";

/** A line ends at either limit. They bound its length, and the time for which writing it holds up the load. */
const LINE_KEYS_MAX = 2000;
const LINE_CHARACTERS_MAX = 256 * 1024;
/** Bounds the memory that a few lines of a damaged file can ask for. */
const LIST_KEYS_MAX = 2 ** 24;

type PairFields = readonly [key: string, value: string, create: number, mod: number, version: number, lease?: string];

/** Some keys of the next `list` record. */
interface ListKeysLine {
  readonly type: "list-keys";
  /** The number of the list's keys in earlier lines. */
  readonly offset: number;
  /** The key that the first of `kvs` counts as following. */
  readonly after: string;
  /** A number stands for that many pairs, each of which is the one that last followed the key before it. */
  readonly kvs: readonly (PairFields | number)[];
}

/** A `list` record whose outcome has the number of its keys in place of the keys. */
interface ListEndLine extends Omit<ListRecord, "outcome"> {
  readonly outcome: Omit<Extract<ListRecord["outcome"], { kind: "ok" }>, "kvs"> & { readonly keys: number };
}

export type ListLine = ListKeysLine | ListEndLine | ListRecord;

/** Encodes the lists of one file. Its lines must be stored in the order in which they are yielded. */
export class ListEncoder {
  readonly #followers = new Map<string, RecordedKeyValue>();
  /** The number of keys so far. */
  keys = 0;

  *lines(list: ListRecord): Generator<ListLine> {
    if (list.outcome.kind !== "ok" || list.outcome.kvs.length === 0) {
      yield list;
      return;
    }
    const { kvs, ...outcome } = list.outcome;
    const { from } = list.request;
    // A later page starts just after the last key of the previous one.
    const start = from.endsWith("\0") ? from.slice(0, -1) : "";
    for (let offset = 0; offset < kvs.length;) {
      const after = kvs[offset - 1]?.key ?? start;
      const { items, end } = this.#encode(kvs, offset, after);
      this.keys += end - offset;
      yield { type: "list-keys", offset, after, kvs: items };
      offset = end;
    }
    yield { ...list, outcome: { ...outcome, keys: kvs.length } };
  }

  /** Encodes as many of `kvs` from `offset` on as fit a line. */
  #encode(
    kvs: readonly RecordedKeyValue[],
    offset: number,
    after: string,
  ): { readonly items: ListKeysLine["kvs"]; readonly end: number } {
    const items: (PairFields | number)[] = [];
    const endMax = Math.min(kvs.length, offset + LINE_KEYS_MAX);
    let previous = after;
    let repeated = 0;
    let characters = 0;
    let end = offset;
    for (; end < endMax && characters < LINE_CHARACTERS_MAX; end++) {
      const kv = kvs[end] as RecordedKeyValue;
      if (isSamePair(kv, this.#followers.get(previous))) repeated++;
      else {
        if (repeated > 0) items.push(repeated);
        repeated = 0;
        items.push(fieldsOf(kv));
        characters += kv.key.length + kv.value.length;
        this.#followers.set(previous, kv);
      }
      previous = kv.key;
    }
    if (repeated > 0) items.push(repeated);
    return { items, end };
  }
}

export interface DecoderOptions {
  /** Says that the caller leaves out some `list` lines. */
  readonly isFiltered?: boolean;
  /** Gets the estimated heap use of the current list before it grows to that size, and may throw `RecordError`. */
  readonly admitList?: ((bytes: number) => void) | undefined;
}

/** Reads the lists of one file. It must get every `list-keys` line in order. */
export class ListDecoder {
  readonly #followers = new Map<string, RecordedKeyValue>();
  readonly #isFiltered: boolean;
  readonly #admitList: DecoderOptions["admitList"];
  /** The keys of the list whose `list` line is yet to come, and how many of them were only counted. */
  #kvs: RecordedKeyValue[] = [];
  #repeated = 0;
  /**
   * The number of pairs known when the list began, which is the most that it can share. Counts beyond that repeat its
   * own keys, and checking each of those takes memory.
   */
  #sharedMax = 0;
  /** The number of pairs that the lists returned so far share with earlier ones. */
  sharedKeys = 0;

  constructor({ isFiltered = false, admitList }: DecoderOptions = {}) {
    this.#admitList = admitList;
    this.#isFiltered = isFiltered;
  }

  /** Whether keys have been read whose `list` line must still come. */
  get isWithinList(): boolean {
    return this.#kvs.length > 0 && !this.#isFiltered;
  }

  /** Validates a line for which `isListLine` holds. Returns null unless it ends a list. Throws `RecordError`. */
  read(input: unknown): ListRecord | null {
    const fields = object(input, "a record");
    if (fields["type"] === "list") return this.#endList(fields);
    this.#addKeys(fields);
    return null;
  }

  #addKeys(fields: Fields): void {
    const offset = nonNegative(fields, "offset");
    if (offset === 0) this.#startList();
    const kvs = this.#kvs;
    if (offset !== kvs.length) throw invalidField(fields, "offset", `${kvs.length}, the number of keys so far`);
    const items: unknown = fields["kvs"];
    if (!Array.isArray(items)) throw invalidField(fields, "kvs", "a list");
    let previous = text(fields, "after");
    for (const item of items) {
      if (Number.isSafeInteger(item) && item > 0) {
        previous = this.#repeat(previous, item);
        continue;
      }
      const kv = readPair(item);
      this.#requireRoom(1, this.#repeated);
      this.#followers.set(previous, kv);
      kvs.push(kv);
      previous = kv.key;
    }
  }

  #startList(): void {
    if (this.isWithinList) throw new RecordError("the list-keys lines before this line lack their list record");
    this.#kvs = [];
    this.#repeated = 0;
    this.#sharedMax = this.#followers.size;
  }

  /** Weighs the list as it will be with `count` more keys, when `repeated` of all its keys are only counted. */
  #requireRoom(count: number, repeated: number): void {
    const keys = this.#kvs.length + count;
    if (keys > LIST_KEYS_MAX) throw new RecordError(`kvs: a list has at most ${LIST_KEYS_MAX} keys`);
    this.#admitList?.(keys * LISTED_KEY_BYTES - bytesSavedBy(Math.min(repeated, this.#sharedMax)));
  }

  /** Appends the `count` pairs that last followed the key `after`, and returns the key of the last. */
  #repeat(after: string, count: number): string {
    this.#requireRoom(count, this.#repeated + count);
    let previous = after;
    for (let i = 0; i < count; i++) {
      const kv = this.#followers.get(previous);
      if (kv === undefined) throw new RecordError(`kvs: no earlier list has a key after ${show(previous)}`);
      this.#kvs.push(kv);
      previous = kv.key;
    }
    this.#repeated += count;
    return previous;
  }

  #endList(fields: Fields): ListRecord {
    const stored = object(fields["outcome"], "outcome");
    if (stored["keys"] === undefined) {
      this.#startList();
      return readList(fields);
    }
    // A copy has no spare capacity.
    const kvs = this.#kvs.slice();
    this.sharedKeys += Math.min(this.#repeated, this.#sharedMax);
    this.#kvs = [];
    this.#repeated = 0;
    if (nonNegative(stored, "keys") !== kvs.length)
      throw invalidField(stored, "keys", `${kvs.length}, the number of keys in the list-keys lines before it`);
    const list = readList({ ...fields, outcome: { ...stored, kvs: [] } });
    if (list.outcome.kind !== "ok") throw invalidField(stored, "kind", '"ok" for a list with keys');
    return { ...list, outcome: { ...list.outcome, kvs } };
  }
}

/** Whether a parsed line is one for `ListDecoder`. */
export function isListLine(input: unknown): boolean {
  const type = (input as Fields | null)?.["type"];
  return type === "list-keys" || type === "list";
}

function isSamePair(a: RecordedKeyValue, b: RecordedKeyValue | undefined): boolean {
  if (a === b || b === undefined) return a === b;
  return (
    a.modRevision === b.modRevision &&
    a.createRevision === b.createRevision &&
    a.version === b.version &&
    a.key === b.key &&
    a.value === b.value &&
    a.lease === b.lease
  );
}

function fieldsOf({ key, value, createRevision, modRevision, version, lease }: RecordedKeyValue): PairFields {
  if (lease === undefined) return [key, value, createRevision, modRevision, version];
  return [key, value, createRevision, modRevision, version, lease];
}

function readPair(item: unknown): RecordedKeyValue {
  const [key, value, createRevision, modRevision, version, lease] = Array.isArray(item) && item.length <= 6 ? item : [];
  const hasTexts = typeof key === "string" && typeof value === "string";
  const hasNumbers =
    Number.isSafeInteger(createRevision) && Number.isSafeInteger(modRevision) && Number.isSafeInteger(version);
  if (!hasTexts || !hasNumbers || (lease !== undefined && typeof lease !== "string"))
    throw new RecordError(
      `kvs: expected a positive count, or [key, value, createRevision, modRevision, version, lease], got ${show(item)}`,
    );
  if (lease === undefined) return { key, value, createRevision, modRevision, version };
  return { key, value, createRevision, modRevision, version, lease };
}
