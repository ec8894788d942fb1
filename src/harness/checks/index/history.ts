/**
 * Indexes a history: one numbering and one interface for all its requests and events, and the acknowledged writes by
 * revision. Every later layer refers to a request by this number.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { RunHistory } from "../../history/run-history.ts";
import type { WatchEvents } from "../../history/watch-events.ts";
import type { Call, CallResult } from "../../model/calls.ts";
import type {
  CallRecord,
  CompactionRecord,
  LeaseRecord,
  ListRecord,
  OperationRecord,
  WatchEventRecord,
  WatcherRecord,
} from "../../model/history.ts";
import { type Key, type KeyState, leaseOf, ModelStore, toValue, UNKNOWN, type Value } from "../model/store.ts";
import { numbersOf, type Rows, rowsWhere, sortedBy } from "../rows.ts";
import { callOfRecord, isSerializable, simpleCalls, writes } from "./calls.ts";
import { type Continuation, type Past, storeAfter } from "./past.ts";
import { type Session, sessionsOf } from "./watch-sessions.ts";

/** A request or watch response that is not stored in columns. */
export interface Entry {
  readonly record: CallRecord | ListRecord | LeaseRecord | CompactionRecord | WatcherRecord;
  /** The request to the KV service and, if it succeeded, its response. */
  readonly call: Call | null;
  readonly result: CallResult | null;
  /** A revision that the response proves to exist, or 0. */
  readonly revision: number;
  readonly claim: RevisionClaim;
}

/**
 * What a response's revision means for real-time order. `write`: the request created it. `read`: it was the newest at
 * some instant of the request. `witness`: it exists, but may be old.
 */
type RevisionClaim = "witness" | "read" | "write";

const CLAIMS: readonly RevisionClaim[] = ["witness", "read", "write"];
const [READ, WRITE] = [1, 2];

/**
 * The requests of a history, each with an index: first the rows of `operations`, then `entries`. Watch event `row` has
 * the index `eventIndex(row)`.
 */
export class IndexedHistory {
  /** The history as it was recorded. */
  readonly recorded: RunHistory;
  readonly operations: Operations;
  readonly events: WatchEvents;
  readonly entries: readonly Entry[];
  readonly sessions: readonly Session[];
  /** The reference model's store. It knows every key that the history names, and those of `past`. */
  readonly store: ModelStore;
  /** Null for a whole history. */
  readonly continuation: Continuation | null;
  readonly past: Past | null;
  /** The revision after which the log must be found: that of the header, or the cut of `past`. */
  readonly initialRevision: number;
  /** The oldest revision that the model has. */
  readonly floor: number;
  /** Whether the history records every write to the store. */
  readonly isExclusive: boolean;
  /** The acknowledged writes above the initial revision, one per revision and in order, and their revisions. */
  readonly writes: Rows;
  readonly writeRevisions: Float64Array;
  /** Acknowledged writes whose revision an earlier write has too. */
  readonly duplicates: number[] = [];
  /** The number of requests. */
  readonly length: number;
  readonly #pastGaps: ReadonlySet<number>;
  readonly #claims: Uint8Array;
  readonly #revisions: Float64Array;
  readonly #keys: (Key | null)[] = [];
  /** `writesThrough` for the revisions from the initial one on, as far as they are mostly the history's. */
  readonly #writesThrough: Int32Array;

  constructor(recorded: RunHistory, continuation: Continuation | null = null) {
    const { operations, watchEvents, header } = recorded;
    this.recorded = recorded;
    this.operations = operations;
    this.events = watchEvents;
    this.continuation = continuation;
    this.past = continuation?.past ?? null;
    this.initialRevision = this.past?.cut ?? header.initialRevision;
    this.floor = this.past?.floor ?? header.initialRevision;
    this.#pastGaps = new Set(this.past?.gaps);
    this.isExclusive = header.exclusive ?? true;
    this.entries = entriesOf(recorded);
    this.sessions = sessionsOf(watchEvents, recorded.watchers, this.past?.watches);
    this.store = this.past === null ? new ModelStore() : storeAfter(this.past, this.#oldestWatched() - 1);
    this.length = operations.length + this.entries.length;
    this.#claims = new Uint8Array(this.length);
    this.#revisions = new Float64Array(this.length);
    for (let row = 0; row < operations.length; row++) {
      this.keyOf(operations.key.get(row));
      if (!operations.isOk(row)) continue;
      this.#revisions[row] = operations.revision.get(row);
      if (!operations.isSerializable(row)) this.#claims[row] = operations.changesStore(row) ? WRITE : READ;
    }
    for (const [at, { claim, revision }] of this.entries.entries()) {
      this.#claims[operations.length + at] = CLAIMS.indexOf(claim);
      this.#revisions[operations.length + at] = revision;
    }
    for (let row = 0; row < watchEvents.contents.length; row++) this.keyOf(watchEvents.contents.key.get(row));
    for (const { call } of this.entries)
      for (const step of call === null ? [] : simpleCalls(call)) if (step.kind === "put") this.store.key(step.key);
    const all = rowsWhere(this.length, (i) => this.claim(i) === "write" && this.revision(i) > this.initialRevision);
    const sorted = sortedBy(
      sortedBy(all, (i) => this.startNs(i)),
      (i) => this.revision(i),
    );
    let kept = 0;
    for (const i of sorted)
      if (kept > 0 && this.revision(sorted[kept - 1] as number) === this.revision(i)) this.duplicates.push(i);
      else sorted[kept++] = i;
    this.writes = sorted.subarray(0, kept);
    this.writeRevisions = numbersOf(this.writes, (i) => this.revision(i));
    this.#writesThrough = new Int32Array(2 * this.writes.length + 1024);
    for (let at = 1, count = 0; at < this.#writesThrough.length; at++) {
      if (this.writeRevisions[count] === this.initialRevision + at) count++;
      this.#writesThrough[at] = count;
    }
  }

  /** The oldest revision whose changes a watch is compared with. Nothing else reads the log below the cut. */
  #oldestWatched(): number {
    let oldest = this.initialRevision + 1;
    for (const { first } of this.sessions) oldest = Math.min(oldest, first);
    // A content without a delivery could only make the store restore more of its log.
    const { contents } = this.events;
    for (let row = 0; row < contents.length; row++) oldest = Math.min(oldest, contents.revision.get(row));
    return Math.max(oldest, this.floor + 1);
  }

  /** Whether the model had the state at `revision`, and has released it. */
  isReleased(revision: number): boolean {
    if (revision >= this.floor) return false;
    return this.floor > this.recorded.header.initialRevision || this.continuation?.isRestored === true;
  }

  /** Whether no earlier epoch has counted this request, event or record. */
  isNew(source: number | Entry["record"]): boolean {
    if (this.continuation === null) return true;
    const { operations, events, records } = this.continuation.counted;
    if (typeof source !== "number") return !records.has(source);
    if (source < this.operations.length) return source >= operations;
    return source >= this.length ? source - this.length >= events : !records.has(this.record(source));
  }

  eventIndex(row: number): number {
    return this.length + row;
  }

  /** Undefined for an operation or an event. */
  entry(i: number): Entry | undefined {
    return i < this.operations.length || i >= this.length ? undefined : this.entries[i - this.operations.length];
  }

  record(i: number): Entry["record"] | OperationRecord | WatchEventRecord {
    return this.entry(i)?.record ?? (i < this.length ? this.operations.record(i) : this.events.record(i - this.length));
  }

  startNs(i: number): number {
    if (i < this.operations.length) return this.operations.startNs.get(i);
    if (i >= this.length) return this.events.atNs.get(i - this.length);
    const { record } = this.entry(i) as Entry;
    return record.type === "watcher" ? record.atNs : record.startNs;
  }

  endNs(i: number): number {
    if (i < this.operations.length) return this.operations.endNs.get(i);
    const record = this.entry(i)?.record;
    return record === undefined || record.type === "watcher" ? this.startNs(i) : record.endNs;
  }

  member(i: number): string {
    const { operations, events } = this;
    const code = (): number => (i < operations.length ? operations.member.get(i) : events.member.get(i - this.length));
    return this.entry(i)?.record.member ?? operations.texts.members.text(code());
  }

  /** The revision of the response or event; 0 if there is none. */
  revision(i: number): number {
    return i < this.length ? (this.#revisions[i] as number) : this.events.revision.get(i - this.length);
  }

  claim(i: number): RevisionClaim {
    return i < this.length ? (CLAIMS[this.#claims[i] as number] as RevisionClaim) : "witness";
  }

  outcome(i: number): "ok" | "failed" | "unknown" {
    if (i < this.operations.length) return this.operations.outcome(i);
    const record = this.entry(i)?.record;
    return record === undefined || record.type === "watcher" ? "ok" : record.outcome.kind;
  }

  /** The error of a request that definitely failed, or null. */
  failure(i: number): string | null {
    const { operations } = this;
    if (i < operations.length) return operations.isOk(i) || operations.isUnknown(i) ? null : operations.reason(i);
    const { record } = this.entries[i - operations.length] as Entry;
    return record.type !== "watcher" && record.outcome.kind === "failed" ? record.outcome.reason : null;
  }

  /** The request to the KV service with its response, in the general form. */
  call(i: number): Pick<Entry, "call" | "result"> {
    if (i < this.operations.length) return callOfRecord(this.operations.record(i));
    return this.entry(i) ?? { call: null, result: null };
  }

  /** The key that a code of the columns stands for. */
  keyOf(code: number): Key {
    while (this.#keys.length <= code) this.#keys.push(null);
    this.#keys[code] ??= this.store.key(this.operations.texts.keys.text(code));
    return this.#keys[code] as Key;
  }

  valueOf(code: number): Value {
    return code >= 0 ? code : toValue(this.operations.texts.values.text(code));
  }

  /** The state that the get in `row` returned. */
  stateRead(row: number): KeyState | null {
    const { operations } = this;
    if (!operations.hasValue(row)) return null;
    return {
      value: this.valueOf(operations.value.get(row)),
      createRevision: operations.createRevision.get(row),
      modRevision: operations.modRevision.get(row),
      version: operations.version.get(row),
      lease: leaseOf(operations.lease(row)),
    };
  }

  /** The state that the event in `row` shows. Its create revision is UNKNOWN if it was not recorded. */
  stateDelivered(row: number): KeyState {
    const { events } = this;
    return {
      value: events.isDelete(row) ? "" : this.valueOf(events.value.get(row)),
      createRevision: events.createRevision(row) ?? UNKNOWN,
      modRevision: events.revision.get(row),
      version: events.version.get(row),
      lease: leaseOf(events.lease(row)),
    };
  }

  /** The prev_kv of the event in `row`: null if it had none, undefined if the watch did not request it. */
  previousDelivered(row: number): KeyState | null | undefined {
    const previous = this.events.previous(row);
    if (previous == null) return previous;
    const { createRevision, modRevision, version } = previous;
    const lease = leaseOf(previous.lease);
    return { value: this.valueOf(previous.value), createRevision, modRevision, version, lease };
  }

  /** The number of acknowledged writes up to `revision`. */
  writesThrough(revision: number): number {
    const at = revision - this.initialRevision;
    if (at <= 0) return 0;
    return this.#writesThrough[at] ?? partitionPoint(this.writeRevisions, (each) => each <= revision);
  }

  /** The acknowledged write of `revision`, or -1. */
  writerOf(revision: number): number {
    const at = this.writesThrough(revision) - 1;
    return at >= 0 && this.writeRevisions[at] === revision ? (this.writes[at] as number) : -1;
  }

  /** Whether `revision` is a gap: one of the history's revisions that no acknowledged write claims. */
  isGap(revision: number): boolean {
    return revision > this.initialRevision && this.writesThrough(revision) === this.writesThrough(revision - 1);
  }

  /** Whether `revision` is a gap, or was one in an earlier epoch. */
  isUnacknowledged(revision: number): boolean {
    return this.isGap(revision) || this.#pastGaps.has(revision);
  }

  /** The number of gaps above `from` and up to `to`. */
  gapsBetween(from: number, to: number): number {
    const above = Math.max(from, this.past?.cut ?? from);
    return to <= above ? 0 : to - above - this.writesThrough(to) + this.writesThrough(above);
  }
}

export function entriesOf({
  calls = [],
  lists = [],
  leases,
  compactions = [],
  watchers,
}: Pick<RunHistory, "calls" | "lists" | "leases" | "compactions" | "watchers">): Entry[] {
  const ofCall = (record: CallRecord | ListRecord): Entry => {
    const { call, result } = callOfRecord(record);
    // A stream's header has the revision that was read, which may be the old one that was requested.
    const isOld = record.type === "list" && record.request.stream && result?.revision === record.request.revision;
    const isLocal = result === null || isOld || isSerializable(call);
    const claim = isLocal ? "witness" : writes(call, result) ? "write" : "read";
    return { record, call, result, revision: result?.revision ?? 0, claim };
  };
  const other = (record: Entry["record"], revision: number, claim: RevisionClaim = "witness"): Entry => {
    return { record, call: null, result: null, revision, claim };
  };
  return [
    ...[...calls, ...lists].map(ofCall),
    ...compactions.map((record) => other(record, record.outcome.kind === "ok" ? record.revision : 0)),
    ...leases.flatMap((record) => {
      const { action, outcome } = record;
      if (action !== "revoke" && action !== "grant")
        return outcome.kind === "ok" && outcome.keys ? other(record, 0) : [];
      const revision = (outcome.kind === "ok" && outcome.revision) || 0;
      return [other(record, revision, revision > 0 ? "read" : "witness")];
    }),
    ...watchers.flatMap((record) => {
      if (record.what === "progress") return [other(record, record.revision)];
      return record.what === "opened" && record.fromNow ? [other(record, record.revision - 1)] : [];
    }),
  ];
}
