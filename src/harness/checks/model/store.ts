/** The reference model's state: every version of every key. It shares no code with the server. */
import { assert } from "../../../base/assert.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import { type KeyRange, type RecordedKeyValue, UNRECORDED, UNRECORDED_LEASE } from "../../model/calls.ts";

/**
 * A field that the history does not reveal, such as the version of a key that existed before it. It matches anything.
 */
export const UNKNOWN: number = UNRECORDED;

/** A value. Most are small decimal numbers, which need no string. */
export type Value = number | string;

const NUMBER = /^(?:0|[1-9]\d{0,9})$/;

export function toValue(text: string): Value {
  return NUMBER.test(text) ? Number(text) : text;
}

export interface KeyState {
  readonly value: Value;
  readonly createRevision: number;
  readonly modRevision: number;
  /** 0 after a deletion. */
  readonly version: number;
  /** Empty for none; null if unknown. */
  readonly lease: string | null;
}

export function stateOf(kv: Omit<RecordedKeyValue, "key">): KeyState {
  const { createRevision, modRevision, version, lease } = kv;
  return { value: toValue(kv.value), createRevision, modRevision, version, lease: leaseOf(lease) };
}

export function leaseOf(recorded = ""): string | null {
  return recorded === UNRECORDED_LEASE ? null : recorded;
}

/** The `writer` of a change that happened before the history, and of one that no request explains. */
export const BEFORE_HISTORY = -1;
export const NO_WRITER = -2;

/** One put or deletion of one key. */
export interface KeyChange extends KeyState {
  readonly key: Key;
  /** The request that made it, as an index of `IndexedHistory`. A lease's expiry has that of its grant. */
  readonly writer: number;
  /** Its position in `ModelStore.log`, or -1. */
  index: number;
}

const NO_STATES: readonly KeyState[] = [];

/** One key with its changes, oldest first. */
export class Key {
  readonly name: string;
  readonly changes: KeyChange[] = [];
  /** For a key that may have existed before the history: the first states that reveal each of its fields. */
  firstSeen: readonly KeyState[] | null = null;
  /** The position of the last lookup. Histories are nearly in order, so the next one is usually just after it. */
  #hint = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** The last change at or below `revision`, deletions included. */
  lastChange(revision: number): KeyChange | null {
    const { changes } = this;
    for (let at = this.#hint; at < changes.length && at < this.#hint + 3; at++) {
      const change = changes[at] as KeyChange;
      if (change.modRevision > revision) break;
      if (at + 1 < changes.length && (changes[at + 1] as KeyChange).modRevision <= revision) continue;
      this.#hint = at;
      return change;
    }
    const end = partitionPoint(changes, (change) => change.modRevision <= revision);
    if (end === 0) return null;
    this.#hint = end - 1;
    return changes[end - 1] as KeyChange;
  }

  /** The key's state at `revision`, or null if it did not exist. */
  at(revision: number): KeyChange | null {
    return live(this.lastChange(revision));
  }

  /** The state at the end of the log. */
  get current(): KeyChange | null {
    return this.changes.length === 0 ? null : live(this.changes[this.changes.length - 1] as KeyChange);
  }

  /** The change that a put makes to the state `old`. */
  put(old: KeyState | null, modRevision: number, value: Value, lease: string | null, writer: number): KeyChange {
    const createRevision = old === null ? modRevision : old.createRevision;
    const version = old === null ? 1 : old.version === UNKNOWN ? UNKNOWN : old.version + 1;
    const change = { key: this, value, createRevision, modRevision, version, lease, writer, index: -1 };
    // A field that the log cannot derive is taken from the first response that shows it.
    for (const seen of this.firstSeen ?? NO_STATES) {
      if (seen.modRevision !== modRevision) continue;
      if (change.value === UNKNOWN) change.value = seen.value;
      if (change.createRevision === UNKNOWN) change.createRevision = seen.createRevision;
      if (change.version === UNKNOWN) change.version = seen.version;
      change.lease ??= seen.lease;
    }
    return change;
  }

  deletion(modRevision: number, writer: number): KeyChange {
    return { key: this, value: "", createRevision: 0, modRevision, version: 0, lease: "", writer, index: -1 };
  }
}

export function live(change: KeyChange | null): KeyChange | null {
  return change === null || change.version === 0 ? null : change;
}

/** UTF-16 is in the order of code points, except between a surrogate and a higher code unit. */
const HIGH_UNIT = /[\ud800-\uffff]/;

/** Whether `a` comes before `b` in etcd's order, which is that of their UTF-8 bytes and so of their code points. */
export function precedes(a: string, b: string): boolean {
  if (!HIGH_UNIT.test(b)) return a < b;
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return (a.codePointAt(at) ?? -1) < (b.codePointAt(at) ?? -1);
}

export function inRange(name: string, { key, rangeEnd = "" }: KeyRange): boolean {
  return rangeEnd === "" ? name === key : !precedes(name, key) && (rangeEnd === "\0" || precedes(name, rangeEnd));
}

export interface LoggedChange {
  readonly name: string;
  readonly modRevision: number;
}

/** The changes from before a store's own log. A key has its state at some revision, and every later change. */
export interface EarlierLog {
  changesOf(name: string): readonly KeyState[];
  /** Visits the keys that have changes, in order. */
  forEachKey(range: KeyRange, visit: (name: string, changes: readonly KeyState[]) => void): void;
  /** The changes above revision `above` and up to `through`, in order. */
  log(above: number, through: number): readonly LoggedChange[];
}

/** Keys that are sorted only when a range needs it. */
class SortedKeys {
  readonly #keys: Key[] = [];
  #isSorted = true;

  add(key: Key): void {
    this.#keys.push(key);
    this.#isSorted = false;
  }

  within({ key, rangeEnd = "" }: KeyRange): readonly Key[] {
    const keys = this.#keys;
    if (!this.#isSorted) keys.sort((a, b) => (precedes(a.name, b.name) ? -1 : 1));
    this.#isSorted = true;
    return sliceOf(keys, { key, rangeEnd: rangeEnd || `${key}\0` });
  }
}

/**
 * The keys of a history, and the log of their changes. A key of the earlier log is loaded, and so becomes a `Key`, only
 * when its name or a range asks for it.
 */
export class ModelStore {
  /** The changes in revision order. Of the earlier log, it has only those that `restoreLog` added. */
  readonly log: KeyChange[] = [];
  readonly #earlier: EarlierLog | null;
  readonly #byName = new Map<string, Key>();
  readonly #loaded = new SortedKeys();
  /** The keys that the earlier log does not have. */
  readonly #added = new SortedKeys();
  /** The earlier keys of the widest range so far with each end. The pages of a list all have the same end. */
  readonly #ranges = new Map<string, { readonly from: string; readonly keys: readonly Key[] }>();
  /** `log` has every change above this revision. */
  #loggedAbove = Number.NEGATIVE_INFINITY;
  #listener: ((revision: number) => void) | null = null;

  constructor(earlier: EarlierLog | null = null) {
    this.#earlier = earlier;
  }

  /** The key of this name, which is added if it is new. */
  key(name: string): Key {
    return this.#byName.get(name) ?? this.#load(name, this.#earlier?.changesOf(name) ?? []);
  }

  /** The keys that have been loaded or added, whether or not they exist, in no particular order. */
  get loaded(): Iterable<Key> {
    return this.#byName.values();
  }

  /** Those of `loaded` that are in a range, in order. No other key of the range has a change in `log`. */
  loadedIn(range: KeyRange): readonly Key[] {
    return this.#loaded.within(range);
  }

  /** All keys of a range in order, whether or not they exist. */
  keysIn(range: KeyRange): readonly Key[] {
    const { key: from, rangeEnd = "" } = range;
    if (rangeEnd === "") return [this.key(from)];
    if (this.#earlier === null) return this.loadedIn(range);
    let widest = this.#ranges.get(rangeEnd);
    if (widest === undefined || precedes(from, widest.from)) {
      const keys: Key[] = [];
      this.#earlier.forEachKey(range, (name, changes) =>
        keys.push(this.#byName.get(name) ?? this.#load(name, changes)),
      );
      widest = { from, keys };
      this.#ranges.set(rangeEnd, widest);
    }
    return inOrder(sliceOf(widest.keys, range), this.#added.within(range));
  }

  /** The states at `revision` of the keys that exist in a range, in order. It loads no key. */
  statesIn(range: KeyRange, revision: number): readonly KeyState[] {
    const loaded = this.loadedIn(range);
    const states: KeyState[] = [];
    const add = (state: KeyState | null | undefined): void => {
      if (state != null && state.version !== 0) states.push(state);
    };
    let next = 0;
    this.#earlier?.forEachKey(range, (name, changes) => {
      while (next < loaded.length && precedes((loaded[next] as Key).name, name)) add(loaded[next++]?.at(revision));
      if (loaded[next]?.name !== name) add(changes.findLast(({ modRevision }) => modRevision <= revision));
    });
    while (next < loaded.length) add(loaded[next++]?.at(revision));
    return states;
  }

  /** Starts `log` with the earlier changes above `revision`. */
  restoreLog(revision: number): void {
    assert(this.log.length === 0, "the earlier changes come first in the log");
    this.#loggedAbove = revision;
    for (const logged of this.#earlier?.log(revision, Number.POSITIVE_INFINITY) ?? []) {
      const { changes } = this.key(logged.name);
      const change = changes[partitionPoint(changes, (each) => each.modRevision <= revision || each.index >= 0)];
      assert(change?.modRevision === logged.modRevision, "a key has each of its changes in the log");
      change.index = this.log.push(change) - 1;
    }
  }

  /** Calls `listener` whenever the state from `revision` on changes. */
  onChange(listener: (revision: number) => void): void {
    assert(this.#listener === null, "a store has one listener");
    this.#listener = listener;
  }

  append(change: KeyChange): void {
    this.#listener?.(change.modRevision);
    change.index = this.log.push(change) - 1;
    change.key.changes.push(change);
  }

  /** Removes the changes from `revision` on. */
  truncate(revision: number): void {
    this.#listener?.(revision);
    while ((this.log.at(-1)?.modRevision ?? -1) >= revision) this.log.pop()?.key.changes.pop();
  }

  changesAt(revision: number): readonly KeyChange[] {
    if (revision > this.#loggedAbove) return changesOfRevision(this.log, revision);
    const names = new Set(this.#earlier?.log(revision - 1, revision).map(({ name }) => name));
    return [...names].flatMap((name) => changesOfRevision(this.key(name).changes, revision));
  }

  #load(name: string, earlier: readonly KeyState[]): Key {
    const key = new Key(name);
    for (const { value, createRevision, modRevision, version, lease } of earlier)
      key.changes.push({ key, value, createRevision, modRevision, version, lease, writer: BEFORE_HISTORY, index: -1 });
    this.#byName.set(name, key);
    this.#loaded.add(key);
    if (this.#earlier !== null && earlier.length === 0) this.#added.add(key);
    return key;
  }
}

function changesOfRevision(changes: readonly KeyChange[], revision: number): readonly KeyChange[] {
  const before = (bound: number): number => partitionPoint(changes, ({ modRevision }) => modRevision < bound);
  return changes.slice(before(revision), before(revision + 1));
}

/** The part of `keys`, which are in order, that lies in a range with an end. */
function sliceOf(keys: readonly Key[], { key, rangeEnd = "" }: KeyRange): readonly Key[] {
  const before = (bound: string): number => partitionPoint(keys, ({ name }) => precedes(name, bound));
  return keys.slice(before(key), rangeEnd === "\0" ? keys.length : before(rangeEnd));
}

/** Merges two ordered lists of different keys. It is fastest if the second is short. */
function inOrder(many: readonly Key[], few: readonly Key[]): readonly Key[] {
  if (many.length === 0 || few.length === 0) return many.length === 0 ? few : many;
  const keys: Key[] = [];
  let next = 0;
  for (const key of few) {
    const end = partitionPoint(many, ({ name }) => precedes(name, key.name));
    while (next < end) keys.push(many[next++] as Key);
    keys.push(key);
  }
  while (next < many.length) keys.push(many[next++] as Key);
  return keys;
}
