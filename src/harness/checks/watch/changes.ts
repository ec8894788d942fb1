/** Columnar storage for the changes that are known to have happened in the store. */
import { IntColumn } from "../../history/numbers.ts";
import type { Operations } from "../../history/operations.ts";
import type { WatchEvents } from "../../history/watch-events.ts";
import { ByRevision } from "../index/by-revision.ts";
import type { WriteIndex } from "../index/key-writes.ts";

const NONE = -1;

/** A put of unknown outcome that was observed indirectly: the code of its value, and a description of the observer. */
interface Observed {
  readonly value: number;
  readonly by: string;
}

/**
 * Single-key changes that certainly happened, numbered from 0. Each was acknowledged, delivered to a watcher, or
 * observed by a read or a prev_kv.
 */
export class Changes {
  readonly revision: IntColumn = new IntColumn();
  readonly key: IntColumn = new IntColumn();
  /** The row of the write that was acknowledged with this revision, or -1. */
  readonly write: IntColumn = new IntColumn();
  /** The row of the first event that delivered this change, or -1. */
  readonly event: IntColumn = new IntColumn();
  readonly #operations: Operations;
  readonly #events: WatchEvents;
  readonly #observed = new Map<number, Observed>();
  readonly #first: ByRevision;
  /** The next change with the same revision, or -1. A transaction can change several keys. */
  readonly #next = new IntColumn();
  #length = 0;

  /** Starts with the acknowledged writes. */
  constructor({ operations, owners, initialRevision }: WriteIndex, events: WatchEvents) {
    this.#operations = operations;
    this.#events = events;
    this.#first = new ByRevision(initialRevision, owners.length);
    for (const row of owners) this.add(operations.revision.get(row), operations.key.get(row), row, NONE);
  }

  get length(): number {
    return this.#length;
  }

  add(revision: number, key: number, write: number, event: number): number {
    const change = this.#length++;
    this.revision.set(change, revision);
    this.key.set(change, key);
    this.write.set(change, write);
    this.event.set(change, event);
    this.#next.set(change, NONE);
    let last = this.#first.get(revision);
    if (last < 0) this.#first.set(revision, change);
    else {
      while (this.#next.get(last) >= 0) last = this.#next.get(last);
      this.#next.set(last, change);
    }
    return change;
  }

  /** Adds a put that is known only because `by` observed it. */
  addObserved(revision: number, key: number, value: number, by: string): void {
    this.#observed.set(this.add(revision, key, NONE, NONE), { value, by });
  }

  /** The change of this key at this revision, or -1. */
  find(revision: number, key: number): number {
    let change = this.#first.get(revision);
    while (change >= 0 && this.key.get(change) !== key) change = this.#next.get(change);
    return change;
  }

  isDelete(change: number): boolean {
    const write = this.write.get(change);
    if (write >= 0) return this.#operations.isDelete(write);
    const event = this.event.get(change);
    return event >= 0 && this.#events.isDelete(event);
  }

  /** The code of the value that a put wrote. */
  value(change: number): number {
    const write = this.write.get(change);
    if (write >= 0) return this.#operations.value.get(write);
    const event = this.event.get(change);
    return event >= 0 ? this.#events.value.get(event) : (this.#observed.get(change) as Observed).value;
  }

  /** The observer of a change that is known only indirectly; null if it was acknowledged or delivered. */
  observedBy(change: number): string | null {
    return this.#observed.get(change)?.by ?? null;
  }
}
