/** Columnar in-memory storage for the watch events of a history. */
import type { ObservedKeyValue, WatchEventRecord } from "../model/history.ts";
import { Columns, type IntColumn } from "./numbers.ts";
import { newTexts, type OperationTexts } from "./operations.ts";
import { LeaseColumn, withLease } from "./texts.ts";

/** An event that a watcher received, with its key and values as numeric codes. */
export interface DeliveredEvent
  extends Pick<WatchEventRecord, "kind" | "revision" | "version" | "createRevision" | "lease" | "response" | "anew"> {
  readonly key: number;
  /** The event's value; ignored for a delete. */
  readonly value: number;
  /** The event's prev_kv: null if it had none, absent if the watch did not request it. */
  readonly previous?: (Omit<ObservedKeyValue, "value"> & { readonly value: number }) | null;
}

/** When a watcher on `member` received a revision. */
export interface Delivery {
  readonly member: string;
  readonly revision: number;
  readonly atNs: number;
}

const DELETION = 1;
const HAS_CREATE_REVISION = 2;
const HAS_RESPONSE = 4;
const REQUESTED_PREVIOUS = 8;
const HAS_PREVIOUS = 16;
const RECREATED = 32;

/** Watch events stored in columns, one row each, like `Operations`. */
export class WatchEvents {
  readonly #columns = new Columns();
  readonly texts: OperationTexts;
  readonly atNs: IntColumn = this.#columns.add();
  readonly watcher: IntColumn = this.#columns.add();
  readonly member: IntColumn = this.#columns.add();
  readonly key: IntColumn = this.#columns.add();
  /** The code of the value that was written. Set only for puts. */
  readonly value: IntColumn = this.#columns.add();
  readonly revision: IntColumn = this.#columns.add();
  readonly version: IntColumn = this.#columns.add();
  readonly #createRevision = this.#columns.add();
  readonly #response = this.#columns.add();
  readonly #flags = this.#columns.add();
  readonly #previousValue = this.#columns.add();
  readonly #previousCreateRevision = this.#columns.add();
  readonly #previousModRevision = this.#columns.add();
  readonly #previousVersion = this.#columns.add();
  readonly #lease: LeaseColumn;
  readonly #previousLease: LeaseColumn;
  #length = 0;
  #firstRow = 0;

  constructor(texts: OperationTexts = newTexts()) {
    this.texts = texts;
    this.#lease = new LeaseColumn(texts.leases, this.#columns);
    this.#previousLease = new LeaseColumn(texts.leases, this.#columns);
  }

  /**
   * Returns the events in columnar form. `texts` must be the string tables of the operations that they are checked
   * against.
   */
  static of(records: WatchEvents | readonly WatchEventRecord[], texts: OperationTexts): WatchEvents {
    if (records instanceof WatchEvents) return records;
    const events = new WatchEvents(texts);
    for (const record of records) events.add(record);
    return events;
  }

  get length(): number {
    return this.#length;
  }

  /** @internal The first row that has not been freed. */
  get firstRow(): number {
    return this.#firstRow;
  }

  /** @internal Frees the rows before `row`. The other rows keep their numbers. */
  release(row: number): void {
    this.#firstRow = Math.max(this.#firstRow, row);
    this.#columns.release(row);
  }

  isDelete(row: number): boolean {
    return (this.#flags.get(row) & DELETION) !== 0;
  }

  /** Whether the event is a put whose revision deleted the key first. */
  recreatesKey(row: number): boolean {
    return (this.#flags.get(row) & RECREATED) !== 0;
  }

  createRevision(row: number): number | undefined {
    return (this.#flags.get(row) & HAS_CREATE_REVISION) === 0 ? undefined : this.#createRevision.get(row);
  }

  /** The key's lease in hex; "" for none. */
  lease(row: number): string {
    return this.#lease.get(row);
  }

  response(row: number): number | undefined {
    return (this.#flags.get(row) & HAS_RESPONSE) === 0 ? undefined : this.#response.get(row);
  }

  /** Whether the event has a prev_kv. */
  hasPrevious(row: number): boolean {
    return (this.#flags.get(row) & HAS_PREVIOUS) !== 0;
  }

  /** The event's prev_kv: null if it had none, undefined if the watch did not request it. */
  previous(row: number): DeliveredEvent["previous"] {
    if ((this.#flags.get(row) & REQUESTED_PREVIOUS) === 0) return undefined;
    if (!this.hasPrevious(row)) return null;
    const previous = {
      value: this.#previousValue.get(row),
      createRevision: this.#previousCreateRevision.get(row),
      modRevision: this.#previousModRevision.get(row),
      version: this.#previousVersion.get(row),
    };
    return withLease(previous, this.#previousLease.get(row));
  }

  /** Appends an event. `key` is its key's column code, if that differs from `event.key`. */
  write(watcher: number, member: number, atNs: number, event: DeliveredEvent, key: number = event.key): void {
    const row = this.#length++;
    const { kind, createRevision, response, previous } = event;
    this.watcher.set(row, watcher);
    this.member.set(row, member);
    this.atNs.set(row, atNs);
    this.key.set(row, key);
    if (kind === "put") this.value.set(row, event.value);
    this.revision.set(row, event.revision);
    this.version.set(row, event.version);
    if (event.lease !== undefined) this.#lease.set(row, event.lease);
    let flags = (kind === "delete" ? DELETION : 0) | (event.anew === true ? RECREATED : 0);
    if (createRevision !== undefined) {
      this.#createRevision.set(row, createRevision);
      flags |= HAS_CREATE_REVISION;
    }
    if (response !== undefined) {
      this.#response.set(row, response);
      flags |= HAS_RESPONSE;
    }
    if (previous !== undefined) flags |= REQUESTED_PREVIOUS;
    if (previous != null) {
      this.#previousValue.set(row, previous.value);
      this.#previousCreateRevision.set(row, previous.createRevision);
      this.#previousModRevision.set(row, previous.modRevision);
      this.#previousVersion.set(row, previous.version);
      if (previous.lease !== undefined) this.#previousLease.set(row, previous.lease);
      flags |= HAS_PREVIOUS;
    }
    this.#flags.set(row, flags);
  }

  add(record: WatchEventRecord): void {
    const { keys, values, members } = this.texts;
    const { kind, previous } = record;
    // Naming every field gives all events one shape, which is much faster than spreading the record.
    this.write(record.watcher, members.code(record.member), record.atNs, {
      kind,
      previous: previous && { ...previous, value: values.code(previous.value) },
      key: keys.code(record.key),
      value: kind === "put" ? values.code(record.value) : 0,
      revision: record.revision,
      version: record.version,
      createRevision: record.createRevision,
      lease: record.lease,
      response: record.response,
      anew: record.anew,
    } as DeliveredEvent);
  }

  /** The row as a history record. */
  record(row: number): WatchEventRecord {
    const { keys, values, members } = this.texts;
    const [isDelete, lease] = [this.isDelete(row), this.lease(row)];
    const [createRevision, response, previous] = [this.createRevision(row), this.response(row), this.previous(row)];
    const decoded = previous == null ? previous : { ...previous, value: values.text(previous.value) };
    return {
      type: "event",
      watcher: this.watcher.get(row),
      member: members.text(this.member.get(row)),
      atNs: this.atNs.get(row),
      kind: isDelete ? "delete" : "put",
      key: keys.text(this.key.get(row)),
      value: isDelete ? "" : values.text(this.value.get(row)),
      revision: this.revision.get(row),
      version: this.version.get(row),
      ...(createRevision === undefined ? {} : { createRevision }),
      ...(lease === "" ? {} : { lease }),
      ...(response === undefined ? {} : { response }),
      ...(decoded === undefined ? {} : { previous: decoded }),
      ...(this.recreatesKey(row) ? { anew: true } : {}),
    };
  }
}
