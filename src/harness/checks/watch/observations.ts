import type { Operations } from "../../history/operations.ts";
import type { WatchEvents } from "../../history/watch-events.ts";
import type { OperationRecord, WatchEventRecord } from "../../model/history.ts";
import { describe, moment } from "../findings.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import { rowsWhere, sortedBy } from "../index/rows.ts";
import type { Changes } from "./changes.ts";
import { eventName, watcherName } from "./model.ts";

/** Two sights of the store that cannot both be true, or a change that nobody made. */
export interface Contradiction {
  readonly event: WatchEventRecord;
  readonly text: string;
  readonly operations: readonly OperationRecord[];
}

/** Adds to the acknowledged writes what watchers and readers were shown, and takes down where that cannot be. */
export class Sights {
  readonly contradictions: Contradiction[] = [];
  readonly #facts: StoreFacts;
  readonly #operations: Operations;
  readonly #events: WatchEvents;
  readonly #changes: Changes;

  constructor(facts: StoreFacts, events: WatchEvents, changes: Changes) {
    this.#facts = facts;
    this.#operations = facts.operations;
    this.#events = events;
    this.#changes = changes;
    const all = rowsWhere(events.length, () => true);
    for (const row of sortedBy(all, (each) => events.atNs.get(each))) this.#see(row);
    this.#compareReads();
    for (const row of all) if (events.hasPrevious(row)) this.#readBefore(row);
  }

  /** Takes in what a watcher was sent, in the order of time. The first sight of a change counts, all others must be the same. */
  #see(row: number): void {
    const { revision, key } = this.#events;
    const change = this.#changes.find(revision.get(row), key.get(row));
    const first = change < 0 ? -1 : this.#changes.event.get(change);
    if (first >= 0) {
      if (this.#isSame(first, row)) return;
      const [event, other] = [this.#events.record(row), this.#events.record(first)];
      this.#contradict(row, `was sent ${eventName(event)}, but ${watcherName(other)} ${eventName(other)}`);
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

  /** What a read showed of a revision is what watchers saw of it: the first read of each is compared. */
  #compareReads(): void {
    const [operations, events, changes] = [this.#operations, this.#events, this.#changes];
    const compared = new Uint8Array(changes.length);
    for (let row = 0; row < operations.length; row++) {
      if (!operations.hasValue(row)) continue;
      const [key, value] = [operations.key.get(row), operations.value.get(row)];
      const revision = operations.modRevision.get(row);
      const change = changes.find(revision, key);
      if (change < 0) this.#show(key, value, revision, () => describe(operations.record(row)));
      const event = change < 0 ? -1 : changes.event.get(change);
      if (event < 0 || compared[change] === 1) continue;
      compared[change] = 1;
      const version = operations.version.get(row);
      if (!events.isDelete(event) && events.value.get(event) === value && events.version.get(event) === version)
        continue;
      const operation = operations.record(row);
      const shown = `${operations.texts.values.text(value)}, version ${version}`;
      const text = `was sent ${eventName(events.record(event))}, but ${describe(operation)} was shown ${shown}`;
      this.#contradict(event, text, operation);
    }
  }

  /** What an event says of its key before it. */
  #readBefore(row: number): void {
    const key = this.#events.key.get(row);
    const previous = this.#events.previous(row);
    if (previous == null || this.#changes.find(previous.modRevision, key) >= 0) return;
    this.#show(key, previous.value, previous.modRevision, () => {
      const event = this.#events.record(row);
      return `${watcherName(event)} with ${eventName(event)}`;
    });
  }

  /** Taken at its word only where a write of unknown outcome can have been it: what else is shown is judged by others. */
  #show(key: number, value: number, revision: number, by: () => string): void {
    if (this.#facts.author(key, value, revision).kind !== "unknown") return;
    this.#changes.show(revision, key, value, by());
  }

  #checkAuthor(row: number): void {
    const { key, revision, value, atNs } = this.#events;
    const facts = this.#facts;
    const wrong = (text: (operation: string) => string, author?: number): void => {
      const event = this.#events.record(row);
      const operation = author === undefined ? undefined : this.#operations.record(author);
      const why = text(operation === undefined ? "" : describe(operation));
      this.#contradict(row, `was sent ${eventName(event)} at ${moment(event.atNs)}, but ${why}`, operation);
    };
    const startsLater = (author: number): boolean => this.#operations.startNs.get(author) > atNs.get(row);
    if (!this.#events.isDelete(row)) {
      const author = facts.author(key.get(row), value.get(row), revision.get(row));
      if (author.kind === "nobody") wrong(() => "nobody ever wrote that value");
      else if (author.kind === "conflict") wrong((name) => `that revision is ${name}`, author.row);
      else if (author.kind === "failed") wrong((name) => `${name} had failed`, author.row);
      else if (author.kind === "other-revision") wrong((name) => `${name} was given another revision`, author.row);
      else if (startsLater(author.row)) wrong((name) => `it is only ${name}`, author.row);
      return;
    }
    const owner = facts.ownerRow(revision.get(row));
    if (owner >= 0 && !(this.#operations.isDelete(owner) && this.#operations.key.get(owner) === key.get(row))) {
      wrong((name) => `that revision is ${name}`, owner);
      return;
    }
    const author = owner >= 0 ? owner : facts.ofKey(key.get(row)).unknownDeletes[0];
    if (author === undefined) wrong(() => "nobody deleted that key");
    else if (startsLater(author)) wrong((name) => `it is only ${name}`, author);
  }

  #contradict(row: number, text: string, operation?: OperationRecord): void {
    const event = this.#events.record(row);
    this.contradictions.push({ event, text, operations: operation === undefined ? [] : [operation] });
  }
}
