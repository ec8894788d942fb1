import { assert } from "../../base/assert.ts";
import type {
  CompactionRecord,
  Condition,
  CustomRecord,
  HistoryRecord,
  LeaseRecord,
  ListRecord,
  LockRecord,
  ObservedKeyValue,
  WatcherRecord,
} from "../model/history.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import { HistoryCursor } from "./cursor.ts";
import { newTexts, Operations } from "./operations.ts";
import { TextTable, ValueTexts } from "./texts.ts";
import { type DeliveredEvent, WatchEvents } from "./watch-events.ts";

/** About 45 bytes each, and half as much again while they are judged: three hours at 2,400 a second. */
const OPERATIONS_MAX = 25_000_000;
const EVENTS_MAX = 25_000_000;
/** Objects: idle watchers ask a few times a second how far they are. About 150 bytes each. */
const WATCHER_RECORDS_MAX = 1_000_000;
/** Objects, unlike operations: leases are asked for some thousand times a second at most. About 150 bytes each. */
const LEASE_RECORDS_MAX = 1_000_000;
/** Objects, with all that was listed. */
const LIST_RECORDS_MAX = 100_000;
/** Limits on plugins' entries, which stay in memory. Sizes are characters of JSON. */
const CUSTOM_RECORDS_MAX = 1_000_000;
const CUSTOM_ENTRY_MAX_BYTES = 64 * 1024;
const CUSTOM_TOTAL_MAX_BYTES = 128 * 1024 * 1024;
export const CUSTOM_LIMIT_TEXT =
  "plugins recorded more than 1,000,000 history entries or 128 MiB; the rest were dropped";

/** Different texts that servers may put into values, keys and errors. */
const TEXTS_MAX = 100_000;

const CLASSES = OPERATION_CLASSES.map((name) => OPERATIONS[name]);

export type WatcherDetail = Pick<WatcherRecord, "response" | "selects">;

/** Who takes part, so that a row needs only numbers. */
export interface RecorderNames {
  readonly members: readonly string[];
  /** For each client, and for each watcher, the index of its member. */
  readonly clients: readonly number[];
  readonly watchers: readonly number[];
  readonly phases: readonly string[];
  keyText(key: number): string;
}

/**
 * Takes down what happened while load runs, in columns, so that no object is kept for an operation or an event (D12). Times must not go
 * back between two calls of `begin`, or of `event`. Keys and values are codes: a key's index or a value's number where they are the
 * driver's own, otherwise (negative) what `foreign` returned for their text.
 *
 * The number that makes a put's value unique is the id of that put.
 */
export class Recorder {
  readonly operations: Operations;
  readonly watchEvents: WatchEvents;
  readonly watchers: WatcherRecord[] = [];
  readonly leases: LeaseRecord[] = [];
  readonly lists: (ListRecord | CompactionRecord | LockRecord | CustomRecord)[] = [];
  #customRecords = 0;
  #customBytes = 0;
  readonly #names: RecorderNames;
  readonly #foreign = new TextTable(TEXTS_MAX);
  /** What stands in the columns for the driver's keys, members and phases. */
  readonly #keys: number[] = [];
  readonly #members: readonly number[];
  readonly #phases: readonly number[];
  readonly #operationsMax: number;
  #eventsLost = 0;

  constructor(names: RecorderNames, operationsMax: number = OPERATIONS_MAX) {
    const texts = { ...newTexts(), values: new ValueTexts(this.#foreign), reasons: new TextTable(TEXTS_MAX) };
    this.operations = new Operations(texts);
    this.watchEvents = new WatchEvents(texts);
    this.#names = names;
    this.#members = names.members.map((name) => texts.members.code(name));
    this.#phases = names.phases.map((name) => texts.phases.code(name));
    this.#operationsMax = operationsMax;
  }

  /** No room for another operation: the caller counts it as unsent. */
  get full(): boolean {
    return this.operations.length >= this.#operationsMax;
  }

  /** Events that came after the limit; above 0 no check of watches can pass. */
  get eventsLost(): number {
    return this.#eventsLost;
  }

  /** The code of a key or value that is not the driver's own. */
  foreign(text: string): number {
    return -1 - this.#foreign.code(text);
  }

  /** What the history says where the recorder has this code of a value. */
  valueText(code: number): string {
    return this.operations.texts.values.text(code);
  }

  /** An operation starts; returns its id. Must not be full. */
  begin(phase: number, client: number, kind: number, key: number, intendedNs: number, startNs: number): number {
    assert(!this.full, "the recorder is full");
    const asked = CLASSES[kind] as (typeof CLASSES)[number];
    const [member, when] = [this.#memberOf(this.#names.clients, client), this.#phases[phase] as number];
    const id = this.operations.begin(client, member, when, this.#key(key), intendedNs, startNs, asked);
    if (asked.request === "put") this.operations.value.set(id, id);
    return id;
  }

  /** Operation `id` is a transaction that compares its key's MOD_REVISION, or version, with `equals`. */
  condition(id: number, target: Condition["target"], equals: number): void {
    this.operations.compare(id, { target, equals, wanted: this.operations.isDelete(id) ? "delete" : "put" });
  }

  /** Operation `id` reads its key as it was at this revision, too. */
  lookBack(id: number, revision: number): void {
    this.operations.lookBack(id, revision);
  }

  /** What operation `id` was shown of its key as it had been; null: it was not there. Its own answer is still to be taken down. */
  lookedBack(id: number, endNs: number, revision: number, shown: ObservedKeyValue | null): void {
    const { operations } = this;
    const key = operations.texts.keys.text(operations.key.get(id));
    const at = operations.lookedAt(id);
    this.list({
      type: "list",
      member: operations.texts.members.text(operations.member.get(id)),
      request: { from: key, to: `${key}\0`, limit: 0, revision: at, countOnly: false, stream: false },
      startNs: operations.startNs.get(id),
      endNs,
      outcome: {
        ...{ kind: "ok", revision, count: shown === null ? 0 : 1, more: false },
        kvs: shown === null ? [] : [{ key, ...shown }],
      },
    });
  }

  /** The comparison of transaction `id` failed: what follows is `answeredGet`. */
  refused(id: number): void {
    this.operations.refuse(id);
  }

  /** Of the keys that operation `id` read this one stands for all. */
  chose(id: number, key: number): void {
    this.operations.key.set(id, this.#key(key));
  }

  /** Without `present` the key was absent; what stands before it then does not count. */
  answeredGet(
    id: number,
    endNs: number,
    revision: number,
    value: number,
    createRevision: number,
    modRevision: number,
    version: number,
    present: boolean,
  ): void {
    this.operations.answer(id, endNs, revision);
    if (present) this.operations.show(id, value, createRevision, modRevision, version);
  }

  answeredPut(id: number, endNs: number, revision: number): void {
    this.operations.answer(id, endNs, revision);
  }

  answeredDelete(id: number, endNs: number, revision: number, deleted: number): void {
    this.operations.answer(id, endNs, revision);
    this.operations.deleted.set(id, deleted);
  }

  unanswered(id: number, endNs: number, outcome: "failed" | "unknown", reason: string): void {
    this.operations.unanswered(id, endNs, outcome, reason);
  }

  /** `key`, `value` and `previous.value` are codes. */
  event(watcher: number, atNs: number, event: DeliveredEvent): void {
    if (this.watchEvents.length >= EVENTS_MAX) {
      this.#eventsLost++;
      return;
    }
    const member = this.#memberOf(this.#names.watchers, watcher);
    this.watchEvents.write(watcher, member, atNs, event, this.#key(event.key));
  }

  watcher(
    watcher: number,
    atNs: number,
    what: WatcherRecord["what"],
    revision: number,
    reason: string,
    detail: WatcherDetail = {},
  ): void {
    if (this.watchers.length >= WATCHER_RECORDS_MAX) {
      this.#eventsLost++;
      return;
    }
    const member = this.operations.texts.members.text(this.#memberOf(this.#names.watchers, watcher));
    this.watchers.push({ type: "watcher", watcher, member, atNs, what, revision, reason, ...detail });
  }

  /** A request about a lease is over. False: there was no room for it. */
  lease(record: LeaseRecord): boolean {
    if (this.leases.length >= LEASE_RECORDS_MAX) return false;
    this.leases.push(record);
    return true;
  }

  /** A list, a compaction or a request about a lock is over. False: there was no room for it. */
  list(record: ListRecord | CompactionRecord | LockRecord): boolean {
    if (this.lists.length - this.#customRecords >= LIST_RECORDS_MAX) return false;
    this.lists.push(record);
    return true;
  }

  /** Records a plugin's entry. Returns false if the limit is reached. Throws `TypeError` for an invalid entry. */
  custom(name: string, data: unknown, startNs: number, endNs: number): boolean {
    if (typeof name !== "string" || name === "") throw new TypeError("a history entry needs a name");
    if (!Number.isSafeInteger(startNs) || startNs < 0 || startNs > endNs)
      throw new TypeError(`history entry ${name}: its start must be an earlier value of nowNs()`);
    // Copied through JSON, so that a check sees the same data in memory as in the history file.
    const json = JSON.stringify(data) ?? "null";
    const bytes = name.length + json.length;
    if (bytes > CUSTOM_ENTRY_MAX_BYTES) throw new TypeError(`history entry ${name.slice(0, 60)}: larger than 64 KiB`);
    if (this.#customRecords >= CUSTOM_RECORDS_MAX || this.#customBytes + bytes > CUSTOM_TOTAL_MAX_BYTES) return false;
    this.#customRecords++;
    this.#customBytes += bytes;
    this.lists.push({ type: "custom", name, startNs, endNs, data: JSON.parse(json) });
    return true;
  }

  /** Everything, as the history has it. Every operation must have ended. */
  *records(): Generator<HistoryRecord> {
    const cursor = new HistoryCursor(this);
    yield* cursor.take();
    assert(cursor.isAtEnd, "every operation has ended when the history is read");
  }

  /** Texts are asked for once for each key. */
  #key(code: number): number {
    const { keys } = this.operations.texts;
    if (code < 0) return keys.code(this.#foreign.text(-1 - code));
    this.#keys[code] ??= keys.code(this.#names.keyText(code));
    return this.#keys[code] as number;
  }

  #memberOf(places: readonly number[], who: number): number {
    const member = this.#members[places[who] ?? -1];
    assert(member !== undefined, "everybody belongs to a member", { who });
    return member;
  }
}
