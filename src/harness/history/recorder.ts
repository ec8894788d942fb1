/** Records the history of a run in memory while the load runs, with a limit on every kind of record. */
import { assert } from "../../base/assert.ts";
import { hex } from "../../base/ids.ts";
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
import { Account } from "./account.ts";
import { HistoryCursor, type OtherRecord, type Reservation, type WriteRecord } from "./cursor.ts";
import { newTexts, Operations } from "./operations.ts";
import { bytesOf, type RecordLists, recordLists } from "./record-lists.ts";
import { TextTable, ValueTexts } from "./texts.ts";
import { type DeliveredEvent, WatchEvents } from "./watch-events.ts";

/**
 * The limit on recorded operations: three hours at 2,400 per second. Each takes about 45 bytes, and 50% more during
 * checking.
 */
export const OPERATIONS_MAX = 25_000_000;
const EVENTS_MAX = 25_000_000;
/**
 * The limit on watcher records, which take about 150 bytes each. An idle watcher requests progress a few times per
 * second.
 */
const WATCHER_RECORDS_MAX = 2_000_000;
/**
 * The limit on lease records, which take about 150 bytes each. A run sends at most a few thousand lease requests per
 * second.
 */
const LEASE_RECORDS_MAX = 1_000_000;
/** The limit on lock records. One election records about 60 per second, so this lasts over two hours. */
const LOCK_RECORDS_MAX = 500_000;
/** Limit on list and compaction records together. A list record holds all the keys that it returned. */
const OTHER_RECORDS_MAX = 100_000;
/** The limit on the estimated size of all calls and reserved requests: about 500,000 of the `api` workload. */
const CALLS_MAX_BYTES = 768 * 1024 * 1024;
const WORKLOADS_SHARE = 0.8;
/** Limits on what a correct store causes rarely or never. Long before either, the checks have their evidence. */
const IDENTITY_RECORDS_MAX = 100_000;
const UNEXPECTED_RESPONSES_MAX = 10_000;
/** Limits on plugins' entries, which stay in memory. Sizes are characters of JSON. */
const CUSTOM_RECORDS_MAX = 1_000_000;
const CUSTOM_ENTRY_MAX_BYTES = 64 * 1024;
const CUSTOM_TOTAL_MAX_BYTES = 128 * 1024 * 1024;
export const CUSTOM_LIMIT_TEXT =
  "plugins recorded more than 1,000,000 history entries or 128 MiB; the rest were dropped";

/** Maximum number of distinct server-supplied strings in values, keys and errors. */
export const TEXTS_MAX = 100_000;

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
  | "full"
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
  readonly operationsMax: number;
  /** During a handover, returns the number of operations that have started, on any thread. */
  #started: (() => number) | null = null;
  #listedRecords = 0;
  #lockRecords = 0;
  #callBytes = 0;
  #addedClients = 0;
  #identities = 0;
  #unexpectedResponses = 0;
  /** The header of each member's latest response. */
  readonly #responders = new Map<string, Responder>();
  /** The member code of each watcher. */
  readonly #watcherMembers: number[];
  #customRecords = 0;
  #customBytes = 0;
  readonly #names: RecorderNames;
  readonly #foreign = new TextTable(TEXTS_MAX);
  /**
   * The column code of each of the load generator's keys, by index. `#members` and `#phases` are the same for their
   * names.
   */
  readonly #keys: number[] = [];
  readonly #members: readonly number[];
  readonly #phases: readonly number[];
  readonly #callsMaxBytes: number;
  #eventsLost = 0;

  constructor(names: RecorderNames, operationsMax: number = OPERATIONS_MAX, callsMaxBytes: number = CALLS_MAX_BYTES) {
    const [reasons, leases] = [new TextTable(TEXTS_MAX), new TextTable(LEASE_RECORDS_MAX + TEXTS_MAX)];
    const texts = { ...newTexts(), values: new ValueTexts(this.#foreign), reasons, leases };
    this.operations = new Operations(texts);
    this.watchEvents = new WatchEvents(texts);
    this.#names = names;
    this.#members = names.members.map((name) => texts.members.code(name));
    this.#phases = names.phases.map((name) => texts.phases.code(name));
    this.#watcherMembers = names.watchers.map((member) => this.#members[member] as number);
    this.operationsMax = operationsMax;
    this.#callsMaxBytes = callsMaxBytes;
  }

  /** Whether the operation limit is reached. The caller then counts further operations as dropped. */
  get full(): boolean {
    return this.operations.length >= this.operationsMax;
  }

  /** Number of watch records dropped at their limit. The watch check cannot pass if there are any. */
  get eventsLost(): number {
    return this.#eventsLost;
  }

  /** The code of a key or value that the load generator did not produce. */
  foreign(text: string): number {
    return -1 - this.#foreign.code(text);
  }

  /** Exempts a value that a workload writes from the limit on distinct strings, so that it is recorded in events. */
  admit(value: string): void {
    this.#foreign.admit(value);
  }

  /** The text that the history stores for a value code. */
  valueText(code: number): string {
    return this.operations.texts.values.text(code);
  }

  /** Records the start of an operation and returns its id. The recorder must not be full. */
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
    assert(!this.full, "the recorder is full");
    const traits = CLASSES[kind] as (typeof CLASSES)[number];
    const [member, phaseCode] = [this.#memberOfClient(client), this.#phases[phase] as number];
    const id = this.operations.begin(client, member, phaseCode, this.#key(key), intendedNs, startNs, traits);
    if (traits.request === "put") this.operations.value.set(id, id);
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
    this.other({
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

  /** Records the fields of the response to operation `id` that no correct store sends. */
  unexpected(id: number, fields: readonly UnexpectedField[]): void {
    if (this.#unexpectedResponses++ < UNEXPECTED_RESPONSES_MAX) this.operations.setUnexpected(id, fields);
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
    if (this.#identities++ >= IDENTITY_RECORDS_MAX) return;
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

  /** `replaced` is the number of keys that a `rewrite` deleted, and -1 for any other put. */
  completePut(id: number, endNs: number, revision: number, replaced = -1): void {
    this.operations.complete(id, endNs, revision);
    if (replaced !== -1) this.operations.setReplaced(id, replaced);
  }

  completeDelete(id: number, endNs: number, revision: number, deleted: number): void {
    this.operations.complete(id, endNs, revision);
    this.operations.deleted.set(id, deleted);
  }

  fail(id: number, endNs: number, outcome: "failed" | "unknown", reason: string): void {
    this.operations.fail(id, endNs, outcome, reason);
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
   * Whether a workload may go on sending calls and lease requests and opening watches. The rest of each limit is left
   * for its final reads, for compactions, and for the plan's own watchers and leases.
   */
  get hasRoomForWorkloads(): boolean {
    const shares = [
      this.#callBytes / this.#callsMaxBytes,
      this.watchers.length / WATCHER_RECORDS_MAX,
      this.watchEvents.length / EVENTS_MAX,
      this.leases.length / LEASE_RECORDS_MAX,
    ];
    return Math.max(...shares) < WORKLOADS_SHARE;
  }

  /** Records a watch event. Its `key`, `value` and `previous.value` are numeric codes, not text. */
  event(watcher: number, atNs: number, event: DeliveredEvent): void {
    if (this.watchEvents.length >= EVENTS_MAX) {
      this.#eventsLost++;
      return;
    }
    const member = this.#memberOfWatcher(watcher);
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
    const member = this.operations.texts.members.text(this.#memberOfWatcher(watcher));
    this.watchers.push({ type: "watcher", watcher, member, atNs, what, revision, reason, ...detail });
  }

  /** Records a finished lease request. Returns false if the limit is reached. */
  lease(record: LeaseRecord): boolean {
    if (this.leases.length >= LEASE_RECORDS_MAX) return false;
    this.leases.push(record);
    return true;
  }

  /** Records a finished list, compaction or lock request. Returns false if the limit is reached. */
  other(record: ListRecord | CompactionRecord | LockRecord): boolean {
    const isFull =
      record.type === "lock" ? this.#lockRecords++ >= LOCK_RECORDS_MAX : this.#listedRecords++ >= OTHER_RECORDS_MAX;
    if (isFull) return false;
    this.otherRecords.push(record);
    return true;
  }

  /** Records a call that has just ended. Returns false if the limit is reached. For a write, use `reserve`. */
  call(record: CallRecord): boolean {
    if (this.#callBytes >= this.#callsMaxBytes) return false;
    this.#callBytes += bytesOf(record);
    this.otherRecords.push(record);
    return true;
  }

  /**
   * Reserves the place of a request that starts now and can change the store, so that neither a limit nor a killed run
   * can leave its effect in the history without it. Returns null at the limit; the request must then not be sent.
   * Otherwise the caller must pass the finished record to the returned function, once.
   */
  reserve(startNs: number): ((record: WriteRecord) => void) | null {
    if (this.#callBytes >= this.#callsMaxBytes) return null;
    const reservation: Reservation = { startNs, record: null };
    this.reserved.push(reservation);
    return (record) => {
      assert(reservation.record === null && record.startNs === startNs, "a reserved request ends once");
      reservation.record = record;
      this.#callBytes += bytesOf(record);
    };
  }

  /** The finished records other than operations and watch events, as the checks receive them. */
  lists(): RecordLists {
    const reserved = this.reserved.flatMap(({ record }) => record ?? []);
    return recordLists([...this.watchers, ...this.leases, ...this.otherRecords, ...reserved]);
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
    this.otherRecords.push({ type: "custom", name, startNs, endNs, data: JSON.parse(json) });
    return true;
  }

  /** Yields all records in history order. Every operation must have ended. */
  *records(): Generator<HistoryRecord> {
    const cursor = new HistoryCursor(this);
    yield* cursor.take();
    assert(cursor.isAtEnd, "every operation has ended when the history is read");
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
