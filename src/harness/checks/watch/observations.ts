/** Adds what watchers and readers observed to the known changes, and finds observations that contradict each other. */
import type { Operations } from "../../history/operations.ts";
import type { WatchEvents } from "../../history/watch-events.ts";
import type { OperationRecord, WatchEventRecord } from "../../model/history.ts";
import { describe, timestamp } from "../findings.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import { rowsWhere, sortedBy } from "../index/rows.ts";
import type { Changes } from "./changes.ts";
import { eventName, watcherName } from "./model.ts";

/** An event that contradicts another observation, or that matches no write. */
export interface Contradiction {
  readonly event: WatchEventRecord;
  readonly text: string;
  readonly operations: readonly OperationRecord[];
}

/** Merges events, reads and prev_kvs into `changes` when constructed, collecting `contradictions`. */
export class Observations {
  readonly contradictions: Contradiction[] = [];
  readonly #index: WriteIndex;
  readonly #operations: Operations;
  readonly #events: WatchEvents;
  readonly #changes: Changes;

  constructor(index: WriteIndex, events: WatchEvents, changes: Changes) {
    this.#index = index;
    this.#operations = index.operations;
    this.#events = events;
    this.#changes = changes;
    const all = rowsWhere(events.length, () => true);
    for (const row of sortedBy(all, (each) => events.atNs.get(each))) this.#addEvent(row);
    this.#compareReads();
    for (const row of all) if (events.hasPrevious(row)) this.#addPrevious(row);
  }

  /**
   * Adds one event; call in order of arrival. The first event of a change defines it, and all later ones must match.
   */
  #addEvent(row: number): void {
    const { revision, key } = this.#events;
    const change = this.#changes.find(revision.get(row), key.get(row));
    const first = change < 0 ? -1 : this.#changes.event.get(change);
    if (first >= 0) {
      if (this.#isSame(first, row)) return;
      const [event, other] = [this.#events.record(row), this.#events.record(first)];
      this.#contradict(row, `received ${eventName(event)}, but ${watcherName(other)} received ${eventName(other)}`);
      return;
    }
    this.#checkAuthor(row);
    if (change < 0) this.#changes.add(revision.get(row), key.get(row), -1, row);
    else this.#changes.event.set(change, row);
  }

  #isSame(a: number, b: number): boolean {
    const events = this.#events;
    const [one, other] = [events.createRevision(a), events.createRevision(b)];
    if (events.isDelete(a) !== events.isDelete(b) || events.version.get(a) !== events.version.get(b)) return false;
    if (!events.isDelete(a) && events.value.get(a) !== events.value.get(b)) return false;
    return one === undefined || other === undefined || one === other;
  }

  /** Compares the first read of each change with its event, and adds the changes that only a read observed. */
  #compareReads(): void {
    const [operations, events, changes] = [this.#operations, this.#events, this.#changes];
    const compared = new Uint8Array(changes.length);
    for (let row = 0; row < operations.length; row++) {
      if (!operations.hasValue(row)) continue;
      const [key, value] = [operations.key.get(row), operations.value.get(row)];
      const revision = operations.modRevision.get(row);
      const change = changes.find(revision, key);
      if (change < 0) this.#addObserved(key, value, revision, () => describe(operations.record(row)));
      const event = change < 0 ? -1 : changes.event.get(change);
      if (event < 0 || compared[change] === 1) continue;
      compared[change] = 1;
      const version = operations.version.get(row);
      if (!events.isDelete(event) && events.value.get(event) === value && events.version.get(event) === version)
        continue;
      const operation = operations.record(row);
      const result = `${operations.texts.values.text(value)}, version ${version}`;
      const text = `received ${eventName(events.record(event))}, but ${describe(operation)} saw ${result}`;
      this.#contradict(event, text, operation);
    }
  }

  /** Adds the change that an event's prev_kv reveals, if it is not known yet. */
  #addPrevious(row: number): void {
    const key = this.#events.key.get(row);
    const previous = this.#events.previous(row);
    if (previous == null || this.#changes.find(previous.modRevision, key) >= 0) return;
    this.#addObserved(key, previous.value, previous.modRevision, () => {
      const event = this.#events.record(row);
      return `${watcherName(event)} with ${eventName(event)}`;
    });
  }

  /** Adds an observed put only if a write of unknown outcome explains it. Other rules report impossible values. */
  #addObserved(key: number, value: number, revision: number, by: () => string): void {
    if (this.#index.author(key, value, revision).kind !== "unknown") return;
    this.#changes.addObserved(revision, key, value, by());
  }

  #checkAuthor(row: number): void {
    const { key, revision, value, atNs } = this.#events;
    const index = this.#index;
    const report = (text: (operation: string) => string, author?: number): void => {
      const event = this.#events.record(row);
      const operation = author === undefined ? undefined : this.#operations.record(author);
      const why = text(operation === undefined ? "" : describe(operation));
      this.#contradict(row, `received ${eventName(event)} at ${timestamp(event.atNs)}, but ${why}`, operation);
    };
    const startsLater = (author: number): boolean => this.#operations.startNs.get(author) > atNs.get(row);
    if (!this.#events.isDelete(row)) {
      const author = index.author(key.get(row), value.get(row), revision.get(row));
      if (author.kind === "none") report(() => "that value was never written");
      else if (author.kind === "conflict") report((name) => `that revision belongs to ${name}`, author.row);
      else if (author.kind === "failed") report((name) => `${name} had failed`, author.row);
      else if (author.kind === "other-revision") report((name) => `${name} got a different revision`, author.row);
      else if (startsLater(author.row)) report((name) => `${name} had not started yet`, author.row);
      return;
    }
    const owner = index.ownerRow(revision.get(row));
    if (owner >= 0 && !(this.#operations.isDelete(owner) && this.#operations.key.get(owner) === key.get(row))) {
      report((name) => `that revision belongs to ${name}`, owner);
      return;
    }
    const author = owner >= 0 ? owner : index.ofKey(key.get(row)).unknownDeletes[0];
    if (author === undefined) report(() => "that key was never deleted");
    else if (startsLater(author)) report((name) => `${name} had not started yet`, author);
  }

  #contradict(row: number, text: string, operation?: OperationRecord): void {
    const event = this.#events.record(row);
    this.contradictions.push({ event, text, operations: operation === undefined ? [] : [operation] });
  }
}
