/** Records the history of a run in memory while the load runs, and says when it has reached a limit. */

import { assert } from "../../base/assert.ts";
import { hex } from "../../base/ids.ts";
import type { DigestFields } from "../model/calls.ts";
import type {
  CallRecord,
  CompactionRecord,
  Condition,
  HistoryRecord,
  LeaseRecord,
  ListRecord,
  LockRecord,
  ObservedKeyValue,
  UnexpectedField,
  WatcherRecord,
} from "../model/history.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import type { Timing } from "../model/timings.ts";
import { Account } from "./account.ts";
import { type EpochEnd, HistoryCursor, type OtherRecord, type Reservation, type WriteRecord } from "./cursor.ts";
import { type LimitOptions, OPERATION_IDS_MAX, Usage } from "./limits.ts";
import { newTexts, Operations } from "./operations.ts";
import { bytesOf, bytesSavedBy, type RecordLists, recordLists } from "./record-lists.ts";
import { TextTable, ValueTexts } from "./texts.ts";
import { type DeliveredEvent, WatchEvents } from "./watch-events.ts";

/** In characters of JSON. */
const CUSTOM_ENTRY_MAX_BYTES = 64 * 1024;

/** The operations that outlast their epoch in memory, for the progress line, the preload and the recovery probe. */
export const RECENT_OPERATIONS = 100_000;

const CLASSES = OPERATION_CLASSES.map((name) => OPERATIONS[name]);

export type WatcherDetail = Pick<
  WatcherRecord,
  "response" | "selects" | "watchId" | "stream" | "fromNow" | "compactRevision"
>;

/** The fields of a response header that identify the responder. */
export interface Responder {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly raftTerm: number;
}

/** The names of a run's members, phases and keys, so that rows need to store only numbers. */
export interface RecorderNames {
  readonly members: readonly string[];
  /** The member index of each client and, in `watchers`, of each watcher. */
  readonly clients: readonly number[];
  readonly watchers: readonly number[];
  readonly phases: readonly string[];
  keyText(key: number): string;
}

/**
 * What the operation mix needs of a recorder. The record of a request ends with `fail`, and that of a response with
 * `operationIdentity`.
 */
export type OperationLog = Pick<
  Recorder,
  | "foreign"
  | "valueText"
  | "begin"
  | "condition"
  | "expectsNoKey"
  | "lookBack"
  | "lookBackResult"
  | "failComparison"
  | "setKey"
  | "setLease"
  | "range"
  | "rangeSums"
  | "unexpected"
  | "completeGet"
  | "completePut"
  | "completeDelete"
  | "operationIdentity"
  | "fail"
>;

/** The sole right to begin operations, until `takeBack`. */
export interface Handover extends Pick<OperationLog, "begin"> {
  takeBack(): void;
}

/**
 * Records operations and watch events in columns, without allocating an object for each. Times must not
 * decrease between calls of `begin`, or between calls of `event`. Keys and values are passed as codes: the index of a
 * generated key, the number of a generated value, or the negative code that `foreign` returned for any other text.
 *
 * The number that makes a put's value unique is the put's id.
 *
 * At a limit the recorder calls `onLimit`, which must end the load, and goes on recording the requests in flight. The
 * history therefore has no holes, and no caller needs to know of the limits.
 */
export class Recorder {
  readonly operations: Operations;
  readonly watchEvents: WatchEvents;
  readonly watchers: WatcherRecord[] = [];
  readonly leases: LeaseRecord[] = [];
  /** The remaining records, in the order in which they ended. */
  readonly otherRecords: OtherRecord[] = [];
  /** The requests that `reserve` was called for, in the order in which they started. */
  readonly reserved: Reservation[] = [];
  /** How the requests ended that are not among `operations`. It is not part of the history. */
  readonly account: Account = new Account();
  /** @internal Like the account, they are not part of the history. */
  readonly timings: Timing[] = [];
  readonly usage: Usage;
  /** During a handover, returns the number of operations that have started, on any thread. */
  #started: (() => number) | null = null;
  /** When each list arrived that is still being decoded, in order. */
  readonly #heldNs: number[] = [];
  #addedClients = 0;
  #acknowledgedWrites = 0;
  #failedWrites = 0;
  /** No write before this row is in flight. */
  #openWriteRow = 0;
  /** The header of each member's latest response. */
  readonly #responders = new Map<string, Responder>();
  /** The member code of each watcher. */
  readonly #watcherMembers: number[];
  readonly #names: RecorderNames;
  readonly #foreign = new TextTable();
  readonly #reasons = new TextTable();
  readonly #leaseIds = new TextTable();
  #epochStartNs = 0;
  #firstRepeatable = 0;
  /**
   * The column code of each of the load generator's keys, by index. `#members` and `#phases` are the same for their
   * names.
   */
  readonly #keys: number[] = [];
  readonly #members: readonly number[];
  readonly #phases: readonly number[];

  constructor(names: RecorderNames, options: LimitOptions = {}) {
    const texts = {
      ...newTexts(),
      values: new ValueTexts(this.#foreign),
      reasons: this.#reasons,
      leases: this.#leaseIds,
    };
    this.operations = new Operations(texts);
    this.watchEvents = new WatchEvents(texts);
    this.#names = names;
    this.#members = names.members.map((name) => texts.members.code(name));
    this.#phases = names.phases.map((name) => texts.phases.code(name));
    this.#watcherMembers = names.watchers.map((member) => this.#members[member] as number);
    this.usage = new Usage(options);
  }

  /** The code of a key or value that the load generator did not produce. Use it at once: it may be released. */
  foreign(text: string): number {
    if (!this.#foreign.has(text)) this.usage.add("texts");
    return -1 - this.#foreign.code(text);
  }

  /** Exempts a value that a workload writes from the limit on distinct strings. */
  admit(value: string): void {
    this.#foreign.code(value);
  }

  /** The text that the history stores for a value code. */
  valueText(code: number): string {
    return this.operations.texts.values.text(code);
  }

  /** Records the start of an operation and returns its id. */
  begin(phase: number, client: number, kind: number, key: number, intendedNs: number, startNs: number): number {
    assert(this.#started === null, "with several workers, a workload cannot add operations to the mix");
    return this.#begin(phase, client, kind, key, intendedNs, startNs);
  }

  /**
   * Leaves the operations' ids to other threads, whose operations arrive here after a delay. `started` returns the
   * number of ids that are taken.
   */
  handOver(started: () => number): Handover {
    this.#started = started;
    const takeBack = (): void => {
      this.#started = null;
    };
    return { begin: this.#begin.bind(this), takeBack };
  }

  /** Whether another thread has started an operation that is not recorded yet. */
  get isBehind(): boolean {
    return this.#started !== null && this.#started() > this.operations.length;
  }

  #begin(phase: number, client: number, kind: number, key: number, intendedNs: number, startNs: number): number {
    const traits = CLASSES[kind] as (typeof CLASSES)[number];
    const [member, phaseCode] = [this.#memberOfClient(client), this.#phases[phase] as number];
    const id = this.operations.begin(client, member, phaseCode, this.#key(key), intendedNs, startNs, traits);
    if (traits.request === "put") this.operations.value.set(id, id);
    this.usage.add("operations");
    if (id === OPERATION_IDS_MAX) this.usage.exceed("operations", OPERATION_IDS_MAX);
    return id;
  }

  /** Marks operation `id` as a transaction that compares its key's mod revision or version with `equals`. */
  condition(id: number, target: Condition["target"], equals: number): void {
    this.operations.setCondition(id, { target, equals, wanted: this.operations.isDelete(id) ? "delete" : "put" });
  }

  /** Whether the transaction `id`, which is in flight, expects its key not to exist. */
  expectsNoKey(id: number): boolean {
    return this.operations.condition(id)?.equals === 0;
  }

  /** Sets the lease, in hex, that the put `id` attaches or that the get `id` returned. */
  setLease(id: number, lease: string): void {
    this.operations.setLease(id, lease);
  }

  /** Marks operation `id` as also reading its key at the past `revision`. */
  lookBack(id: number, revision: number): void {
    this.operations.setLookBackRevision(id, revision);
  }

  /**
   * Records the result of the historical read in operation `id`; `kv` is null if the key did not exist. The caller must
   * still complete the operation itself.
   */
  lookBackResult(id: number, endNs: number, revision: number, kv: ObservedKeyValue | null): void {
    const { operations } = this;
    const key = operations.texts.keys.text(operations.key.get(id));
    const at = operations.lookBackRevision(id);
    this.finishedRequest({
      type: "list",
      member: operations.texts.members.text(operations.member.get(id)),
      request: { from: key, to: `${key}\0`, limit: 0, revision: at, countOnly: false, stream: false },
      startNs: operations.startNs.get(id),
      endNs,
      outcome: {
        kind: "ok",
        revision,
        count: kv === null ? 0 : 1,
        more: false,
        kvs: kv === null ? [] : [{ key, ...kv }],
      },
    });
  }

  /** Records that the comparison of transaction `id` failed. The caller then calls `completeGet`. */
  failComparison(id: number): void {
    this.operations.failComparison(id);
  }

  /** Sets the one key that represents the range read `id` in the history. */
  setKey(id: number, key: number): void {
    this.operations.key.set(id, this.#key(key));
  }

  /** Sets the summary of the range read `id`. `from` and `to` are key codes. */
  range(id: number, from: number, to: number, count: number, digest: number): void {
    this.operations.setRange(id, this.#key(from), this.#key(to), count, digest);
  }

  /** Adds the sums of its keys' fields to that summary. */
  rangeSums(id: number, sums: DigestFields): void {
    this.operations.setRangeSums(id, sums);
  }

  /** Records the fields of the response to operation `id` that no correct store sends. */
  unexpected(id: number, fields: readonly UnexpectedField[]): void {
    this.usage.add("oddResponses", fields.length);
    this.operations.setUnexpected(id, fields);
  }

  /**
   * Notes the header of a response from `member` that has just arrived. Adds an `IdentityRecord` if its ids or its term
   * differ from those of the member's previous response.
   */
  identity(member: string, header: Responder, startNs: number, endNs: number): void {
    const { clusterId, memberId, raftTerm: term } = header;
    const last = this.#responders.get(member);
    if (last?.raftTerm === term && last.memberId === memberId && last.clusterId === clusterId) return;
    this.#responders.set(member, header);
    this.usage.add("oddResponses");
    const ids = { clusterId: hex(clusterId), memberId: hex(memberId) };
    this.otherRecords.push({ type: "identity", member, ...ids, term, startNs, endNs });
  }

  /** Like `identity`, for the response to operation `id`. */
  operationIdentity(id: number, header: Responder, endNs: number): void {
    const { texts, member, startNs } = this.operations;
    this.identity(texts.members.text(member.get(id)), header, startNs.get(id), endNs);
  }

  /** Completes a get. If `present` is false the key did not exist, and the four parameters before it are ignored. */
  completeGet(
    id: number,
    endNs: number,
    revision: number,
    value: number,
    createRevision: number,
    modRevision: number,
    version: number,
    present: boolean,
  ): void {
    this.operations.complete(id, endNs, revision);
    if (present) this.operations.setResult(id, value, createRevision, modRevision, version);
  }

  /** The number of puts and deletes that have succeeded since the run began. */
  get acknowledgedWrites(): number {
    return this.#acknowledgedWrites;
  }

  /** The number of puts and deletes that have failed, and the start of the oldest that is in flight, or Infinity. */
  get unservedWrites(): { readonly failed: number; readonly waitingSinceNs: number } {
    const { operations } = this;
    let row = Math.max(this.#openWriteRow, operations.firstRow);
    while (row < operations.length && (operations.isGet(row) || !operations.isOpen(row))) row++;
    this.#openWriteRow = row;
    const waitingSinceNs = row < operations.length ? operations.startNs.get(row) : Infinity;
    return { failed: this.#failedWrites, waitingSinceNs };
  }

  /** `replaced` is the number of keys that a `rewrite` deleted, and -1 for any other put. */
  completePut(id: number, endNs: number, revision: number, replaced = -1): void {
    this.#acknowledgedWrites++;
    this.operations.complete(id, endNs, revision);
    if (replaced !== -1) this.operations.setReplaced(id, replaced);
  }

  completeDelete(id: number, endNs: number, revision: number, deleted: number): void {
    this.#acknowledgedWrites++;
    this.operations.complete(id, endNs, revision);
    this.operations.deleted.set(id, deleted);
  }

  fail(id: number, endNs: number, outcome: "failed" | "unknown", reason: string): void {
    if (!this.#reasons.has(reason)) this.usage.add("texts");
    if (!this.operations.isGet(id)) this.#failedWrites++;
    this.operations.fail(id, endNs, outcome, reason);
  }

  /** The number of the operation mix's first client of `member`. */
  firstClientOf(member: string): number {
    return this.#names.clients.indexOf(this.#names.members.indexOf(member));
  }

  /** Attributes a watcher's further records to `member`. */
  placeWatcher(watcher: number, member: string): void {
    this.#watcherMembers[watcher] = this.operations.texts.members.code(member);
  }

  /** Adds a watcher on `member`, and returns its id. The ids continue after those of the plan's watchers. */
  addWatcher(member: string): number {
    return this.#watcherMembers.push(this.operations.texts.members.code(member)) - 1;
  }

  /** Returns the number of a new client that sends calls. The numbers continue after those of the plan's clients. */
  addClient(): number {
    return this.#names.clients.length + this.#addedClients++;
  }

  /**
   * Records a watch event, and returns a number for `repeatEvent`. Its `key`, `value` and `previous.value` are numeric
   * codes, not text.
   */
  event(watcher: number, atNs: number, event: DeliveredEvent): number {
    this.usage.add("events");
    this.usage.add("deliveries");
    const member = this.#memberOfWatcher(watcher);
    this.watchEvents.write(watcher, member, atNs, event, this.#key(event.key));
    return this.watchEvents.contents.length - 1;
  }

  /**
   * @internal Records another delivery of the event for which `event` returned `content`. Records nothing and returns
   * false if an epoch has been released since then, which may free the event and its texts.
   */
  repeatEvent(watcher: number, atNs: number, response: number, content: number): boolean {
    if (content < this.#firstRepeatable) return false;
    this.usage.add("deliveries");
    this.watchEvents.deliver(content, watcher, this.#memberOfWatcher(watcher), atNs, response);
    return true;
  }

  watcher(
    watcher: number,
    atNs: number,
    what: WatcherRecord["what"],
    revision: number,
    reason: string,
    detail: WatcherDetail = {},
  ): void {
    this.usage.add("watcherRecords");
    const member = this.operations.texts.members.text(this.#memberOfWatcher(watcher));
    this.watchers.push({ type: "watcher", watcher, member, atNs, what, revision, reason, ...detail });
  }

  /** Records a finished lease request. Returns whether the history is still within its limit for those. */
  lease(record: LeaseRecord): boolean {
    this.leases.push(record);
    return this.usage.add("leaseRecords");
  }

  /** @internal Records a finished list, grant, revocation or handover for the metrics. */
  timing(timing: Timing): void {
    this.timings.push(timing);
    this.usage.add("timings");
  }

  /** @internal Removes and returns the timings before the first that ended after `untilNs`, an epoch's end. */
  takeTimings(untilNs: number): readonly Timing[] {
    const later = this.timings.findIndex(({ endNs }) => endNs > untilNs);
    return this.timings.splice(0, later < 0 ? this.timings.length : later);
  }

  /**
   * Records a list, a compaction or a lock request together with its outcome, because these have no row in
   * `operations`. Returns whether the history is still within its limit for that kind of record.
   */
  finishedRequest(record: ListRecord | CompactionRecord | LockRecord): boolean {
    this.otherRecords.push(record);
    return record.type === "lock" ? this.usage.add("lockRecords") : this.usage.add("listBytes", bytesOf(record));
  }

  /**
   * Records a list whose response has arrived, but takes time to decode. The history's file is in order of arrival, so
   * later records are held back until then. `sharedKeys` is the number of its pairs that earlier lists have too.
   */
  async list(
    arrived: Omit<ListRecord, "outcome">,
    decode: () => Promise<{ readonly outcome: ListRecord["outcome"]; readonly sharedKeys: number }>,
  ): Promise<ListRecord["outcome"]> {
    const { endNs } = arrived;
    this.#heldNs.push(endNs);
    try {
      const { outcome, sharedKeys } = await decode();
      const record = { ...arrived, outcome };
      this.otherRecords.splice(this.otherRecords.findLastIndex((other) => other.endNs <= endNs) + 1, 0, record);
      this.usage.add("listBytes", bytesOf(record) - bytesSavedBy(sharedKeys));
      return outcome;
    } finally {
      this.#heldNs.splice(this.#heldNs.indexOf(endNs), 1);
    }
  }

  /** When the earliest list arrived that is still being decoded. Infinity if there is none. */
  get heldFromNs(): number {
    return this.#heldNs[0] ?? Number.POSITIVE_INFINITY;
  }

  /** Records a plugin's call that has just ended. For a write, use `reserve`. */
  call(record: CallRecord): boolean {
    this.otherRecords.push(record);
    return this.usage.add("callBytes", bytesOf(record));
  }

  /**
   * Reserves the place of a request that starts now and can change the store, so that a killed run cannot leave its
   * effect in the history without it. The caller must pass the finished record to the returned function, once.
   */
  reserve(startNs: number): (record: WriteRecord) => void {
    const reservation: Reservation = { startNs, record: null };
    this.reserved.push(reservation);
    return (record) => {
      assert(reservation.record === null && record.startNs === startNs, "a reserved request ends once");
      reservation.record = record;
      this.usage.add("callBytes", bytesOf(record));
    };
  }

  /** The finished records other than operations and watch events, as the checks receive them. */
  lists(): RecordLists {
    const reserved = this.reserved.flatMap(({ record }) => record ?? []);
    return recordLists([...this.watchers, ...this.leases, ...this.otherRecords, ...reserved]);
  }

  /**
   * Records a plugin's entry. Beyond the limit it drops the entry and returns false, because a plugin may ignore the
   * end of the load. Throws `TypeError` for an invalid entry.
   */
  custom(name: string, data: unknown, startNs: number, endNs: number): boolean {
    if (typeof name !== "string" || name === "") throw new TypeError("a history entry needs a name");
    if (!Number.isSafeInteger(startNs) || startNs < 0 || startNs > endNs)
      throw new TypeError(`history entry ${name}: its start must be an earlier value of nowNs()`);
    // Copied through JSON, so that a check sees the same data in memory as in the history file.
    const json = JSON.stringify(data) ?? "null";
    const bytes = name.length + json.length;
    if (bytes > CUSTOM_ENTRY_MAX_BYTES) throw new TypeError(`history entry ${name.slice(0, 60)}: larger than 64 KiB`);
    if (!this.usage.add("customRecords") || !this.usage.add("customBytes", bytes)) return false;
    this.otherRecords.push({ type: "custom", name, startNs, endNs, data: JSON.parse(json) });
    return true;
  }

  /** Yields all records in history order. Every operation must have ended. */
  *records(): Generator<HistoryRecord> {
    const cursor = new HistoryCursor(this);
    yield* cursor.take();
    assert(cursor.isAtEnd, "every operation has ended when the history is read");
  }

  /** When the current epoch began. It is 0 as long as the recorder holds the whole history. */
  get epochStartNs(): number {
    return this.#epochStartNs;
  }

  /** Frees the records of an epoch that has been written. */
  release(end: EpochEnd): void {
    this.#epochStartNs = end.untilNs;
    this.operations.release(end.operations - RECENT_OPERATIONS);
    this.watchEvents.release(end.watchEvents);
    this.#firstRepeatable = this.watchEvents.contents.length;
    for (const list of ["watchers", "leases", "otherRecords", "reserved"] as const) this[list].splice(0, end[list]);
    for (const texts of [this.#foreign, this.#reasons, this.#leaseIds]) texts.releaseUnused();
  }

  /** The column code of a key. Cached, so that each key's text is built only once. */
  #key(code: number): number {
    const { keys } = this.operations.texts;
    if (code < 0) return keys.code(this.#foreign.text(-1 - code));
    this.#keys[code] ??= keys.code(this.#names.keyText(code));
    return this.#keys[code] as number;
  }

  #memberOfClient(client: number): number {
    const member = this.#members[this.#names.clients[client] ?? -1];
    assert(member !== undefined, "every client belongs to a member", { client });
    return member;
  }

  #memberOfWatcher(watcher: number): number {
    const member = this.#watcherMembers[watcher];
    assert(member !== undefined, "every watcher belongs to a member", { watcher });
    return member;
  }
}
