/** The reference model's state: every version of every key. It shares no code with the server. */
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
  /** Its position in `ModelStore.log`. */
  index: number;
}

/** One key with its changes, oldest first. */
export class Key {
  readonly name: string;
  readonly changes: KeyChange[] = [];
  /** For a key that existed before the history: the first state that reveals its version. */
  firstSeen: KeyState | null = null;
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
    let version = old === null ? 1 : old.version + 1;
    if (old?.version === UNKNOWN)
      version = this.firstSeen?.modRevision === modRevision ? this.firstSeen.version : UNKNOWN;
    return { key: this, value, createRevision, modRevision, version, lease, writer, index: -1 };
  }

  deletion(modRevision: number, writer: number): KeyChange {
    return { key: this, value: "", createRevision: 0, modRevision, version: 0, lease: "", writer, index: -1 };
  }
}

export function live(change: KeyChange | null): KeyChange | null {
  return change === null || change.version === 0 ? null : change;
}

const SURROGATE = /[\ud800-\udfff]/;

/** Whether `a` comes before `b` in etcd's order, which is that of their UTF-8 bytes and so of their code points. */
export function precedes(a: string, b: string): boolean {
  if (!SURROGATE.test(a) && !SURROGATE.test(b)) return a < b;
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return (a.codePointAt(at) ?? -1) < (b.codePointAt(at) ?? -1);
}

export function inRange(name: string, { key, rangeEnd = "" }: KeyRange): boolean {
  return rangeEnd === "" ? name === key : !precedes(name, key) && (rangeEnd === "\0" || precedes(name, rangeEnd));
}

/** The keys that a history names, and the log of their changes. */
export class ModelStore {
  /** Every change, in revision order. */
  readonly log: KeyChange[] = [];
  readonly #byName = new Map<string, Key>();
  #sorted: Key[] = [];

  /** The key of this name, which is added if it is new. */
  key(name: string): Key {
    let key = this.#byName.get(name);
    if (key === undefined) {
      key = new Key(name);
      this.#byName.set(name, key);
    }
    return key;
  }

  /** All keys in order, whether or not they exist. */
  get keys(): readonly Key[] {
    if (this.#sorted.length < this.#byName.size)
      this.#sorted = [...this.#byName.values()].sort((a, b) => (precedes(a.name, b.name) ? -1 : 1));
    return this.#sorted;
  }

  keysIn({ key, rangeEnd = "" }: KeyRange): readonly Key[] {
    if (rangeEnd === "") return [this.key(key)];
    const { keys } = this;
    const before = (bound: string): number => partitionPoint(keys, ({ name }) => precedes(name, bound));
    return keys.slice(before(key), rangeEnd === "\0" ? keys.length : before(rangeEnd));
  }

  /** Called when the state from `revision` on changes. */
  onChange: (revision: number) => void = () => {};

  append(change: KeyChange): void {
    this.onChange(change.modRevision);
    change.index = this.log.push(change) - 1;
    change.key.changes.push(change);
  }

  /** Removes the changes from `revision` on. */
  truncate(revision: number): void {
    this.onChange(revision);
    while ((this.log.at(-1)?.modRevision ?? -1) >= revision) this.log.pop()?.key.changes.pop();
  }

  changesAt(revision: number): readonly KeyChange[] {
    const before = (bound: number): number => partitionPoint(this.log, ({ modRevision }) => modRevision < bound);
    return this.log.slice(before(revision), before(revision + 1));
  }
}
