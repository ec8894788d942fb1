/** The keys and values of the `api` workload, and what its clients have seen of them. */
import type { CallResult, RecordedKeyValue } from "../../../model/calls.ts";

/** The keys from `key` up to, but not including, `rangeEnd`. */
interface KeySpan {
  readonly key: string;
  readonly rangeEnd: string;
}

const LISTS = 2;
const ACCOUNTS = 4;
/** The number of most recently ended leases that puts still name. */
const DEAD_LEASES = 4;

/**
 * Random requests write only `keys`; list-append has `lists`, and bank transfers have `accounts`. What the clients have
 * seen may be stale. It only steers requests towards the boundaries of comparisons and filters.
 */
export class ApiSpace {
  /** All keys of the workload. */
  readonly whole: KeySpan;
  readonly bank: KeySpan;
  /** In key order. The numbers are not padded, so that with over 10 keys some are prefixes of others. */
  readonly keys: readonly string[];
  readonly lists: readonly string[];
  readonly accounts: readonly string[];
  /** The leases that are probably alive, and some that are probably not. */
  readonly liveLeases: string[] = [];
  readonly deadLeases: string[] = [];
  /** The revisions of the first response, which showed that the prefix is empty, and of the newest. */
  firstRevision = 0;
  newestRevision = 0;
  readonly #keysEnd: string;
  readonly #seen = new Map<string, RecordedKeyValue | null>();
  readonly #onValue: (value: string) => void;
  #serial = 0;

  /** `onValue` is called with each value that may be written. */
  constructor(keyPrefix: string, count: number, onValue: (value: string) => void) {
    const prefix = keyPrefix.endsWith("/") ? keyPrefix : `${keyPrefix}/`;
    const numbered = (folder: string, length: number): string[] =>
      Array.from({ length }, (_, i) => `${prefix}${folder}/${i}`).sort();
    this.whole = spanOf(prefix);
    this.bank = spanOf(`${prefix}bank/`);
    this.keys = numbered("key", count);
    this.lists = numbered("list", LISTS);
    this.accounts = numbered("bank", ACCOUNTS);
    this.#keysEnd = spanOf(`${prefix}key/`).rangeEnd;
    this.#onValue = onValue;
    for (const key of this.keys) this.#seen.set(key, null);
  }

  /** The range of `keys` from index `first` up to `end`. */
  span(first: number, end: number): KeySpan {
    return { key: this.keys[first] as string, rangeEnd: this.keys[end] ?? this.#keysEnd };
  }

  /** A value that no other request writes. It is never a plain number, as the values of the operation mix are. */
  newValue(before = ""): string {
    const value = `${before}v${this.#serial++}`;
    this.#onValue(value);
    return value;
  }

  /** The latest state seen of one of `keys`; null if it did not exist. */
  seen(key: string): RecordedKeyValue | null {
    return this.#seen.get(key) ?? null;
  }

  see(kv: RecordedKeyValue): void {
    const known = this.#seen.get(kv.key);
    if (known !== undefined && kv.modRevision > (known?.modRevision ?? 0)) this.#seen.set(kv.key, kv);
  }

  seeDeletion(key: string, revision: number): void {
    if (revision > (this.seen(key)?.modRevision ?? revision)) this.#seen.set(key, null);
  }

  seeResult(result: CallResult): void {
    this.newestRevision = Math.max(this.newestRevision, result.revision ?? 0);
    if (result.kind === "txn") for (const inner of result.responses) this.seeResult(inner);
    else if (result.kind === "range") for (const kv of result.kvs) if (kv.value !== "") this.see(kv);
  }

  /** Forgets the states that were seen, for a cluster that has been restored at `revision`. */
  restartAt(revision: number): void {
    this.firstRevision = revision;
    this.newestRevision = revision;
    for (const key of this.keys) this.#seen.set(key, null);
  }

  /** Moves a lease from `liveLeases` to `deadLeases`. */
  retire(lease: string): void {
    const at = this.liveLeases.indexOf(lease);
    if (at >= 0) this.liveLeases.splice(at, 1);
    if (this.deadLeases.push(lease) > DEAD_LEASES) this.deadLeases.shift();
  }
}

/** The keys under a prefix that ends in a slash. */
export function spanOf(prefix: string): KeySpan {
  return { key: prefix, rangeEnd: `${prefix.slice(0, -1)}0` };
}
