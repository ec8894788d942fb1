import { IntColumn } from "../../history/numbers.ts";
import type { Operations } from "../../history/operations.ts";
import type { WatchEvents } from "../../history/watch-events.ts";
import { ByRevision } from "../index/by-revision.ts";
import type { StoreFacts } from "../index/key-writes.ts";

const NONE = -1;

/** What showed that a put of unknown outcome had happened, as text, and the number of what it put. */
interface Shown {
  readonly value: number;
  readonly by: string;
}

/**
 * Changes of one key each that certainly happened, numbered from 0: they were acknowledged, a watcher was sent them, or they were shown
 * later.
 */
export class Changes {
  readonly revision: IntColumn = new IntColumn();
  readonly key: IntColumn = new IntColumn();
  /** The row of the write that was acknowledged with this revision; -1: none was. */
  readonly write: IntColumn = new IntColumn();
  /** The row of the event that its first watcher was sent; -1: none was. */
  readonly event: IntColumn = new IntColumn();
  readonly #operations: Operations;
  readonly #events: WatchEvents;
  readonly #shown = new Map<number, Shown>();
  readonly #first: ByRevision;
  /** The next of the same revision: a transaction changes several keys. */
  readonly #next = new IntColumn();
  #length = 0;

  /** Begins with the acknowledged writes. */
  constructor({ operations, owners, initialRevision }: StoreFacts, events: WatchEvents) {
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

  /** A put that only `by` tells of. */
  show(revision: number, key: number, value: number, by: string): void {
    this.#shown.set(this.add(revision, key, NONE, NONE), { value, by });
  }

  /** -1: there is none. */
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

  /** Of a put: the number of what it put. */
  value(change: number): number {
    const write = this.write.get(change);
    if (write >= 0) return this.#operations.value.get(write);
    const event = this.event.get(change);
    return event >= 0 ? this.#events.value.get(event) : (this.#shown.get(change) as Shown).value;
  }

  /** Null: it was acknowledged, or a watcher was sent it. */
  shownBy(change: number): string | null {
    return this.#shown.get(change)?.by ?? null;
  }
}
