/** Columnar in-memory storage for the watch events of a history. */
import type { DeliveriesRecord, EventContent, WatchEventRecord } from "../model/history.ts";
import { type CodedContent, EventContents } from "./event-contents.ts";
import { Columns, IntColumn } from "./numbers.ts";
import { newTexts, type OperationTexts } from "./operations.ts";

/** An event that a watcher received, with its key and values as numeric codes. */
export interface DeliveredEvent extends CodedContent, Pick<WatchEventRecord, "response"> {}

/** When a watcher on `member` received a revision. */
export interface Delivery {
  readonly member: string;
  readonly revision: number;
  readonly atNs: number;
}

const NO_RESPONSE = -1;
/**
 * A table forgets which contents it has read at this size, which is several times what a run's decoder remembers. Each
 * counts with its JSON and an estimate for its entry.
 */
const KNOWN_MAX_BYTES = 32 * 2 ** 20;
const ENTRY_BYTES = 100;

/** A column of the contents, addressed by the row of a delivery. */
class ContentColumn extends IntColumn {
  readonly #table: WatchEvents;
  readonly #content: IntColumn;
  readonly #values: IntColumn;

  constructor(table: WatchEvents, values: IntColumn) {
    super();
    this.#table = table;
    this.#content = table.content;
    this.#values = values;
  }

  override get(row: number): number {
    return this.#values.get(this.#content.get(row));
  }

  /** Other deliveries may share the row's content, so the row gets a copy of it. */
  override set(row: number, value: number): void {
    const copy = this.#table.contents.duplicate(this.#content.get(row));
    this.#content.set(row, copy);
    this.#values.set(copy, value);
  }
}

/**
 * Watch events stored in columns like `Operations`, one row for each delivery. The deliveries of one event to many
 * watchers can share its content.
 */
export class WatchEvents {
  readonly #columns = new Columns();
  readonly texts: OperationTexts;
  /** @internal */
  readonly contents: EventContents;
  /** @internal The row of `contents`. Equal contents may still have different rows. */
  readonly content: IntColumn = this.#columns.add();
  readonly atNs: IntColumn = this.#columns.add();
  readonly watcher: IntColumn = this.#columns.add();
  readonly member: IntColumn = this.#columns.add();
  readonly key: IntColumn;
  /** The code of the value that was written. Set only for puts. */
  readonly value: IntColumn;
  readonly revision: IntColumn;
  readonly version: IntColumn;
  readonly #response = this.#columns.add();
  /** The rows of the contents that `deliveries` records had, by their JSON. */
  readonly #known = new Map<string, number>();
  #knownBytes = 0;
  #sharedContents = 0;
  #length = 0;
  #firstRow = 0;

  constructor(texts: OperationTexts = newTexts()) {
    this.texts = texts;
    this.contents = new EventContents(texts);
    this.key = new ContentColumn(this, this.contents.key);
    this.value = new ContentColumn(this, this.contents.value);
    this.revision = new ContentColumn(this, this.contents.revision);
    this.version = new ContentColumn(this, this.contents.version);
  }

  /**
   * Returns the events in columnar form. `texts` must be the string tables of the operations that they are checked
   * against.
   */
  static of(
    records: WatchEvents | readonly (WatchEventRecord | DeliveriesRecord)[],
    texts: OperationTexts,
  ): WatchEvents {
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

  /** @internal How many events of `deliveries` records took no row of `contents`, since an earlier record had them. */
  get sharedContents(): number {
    return this.#sharedContents;
  }

  /** @internal Frees the rows before `row`, and the contents that only they use. The others keep their numbers. */
  release(row: number): void {
    this.#firstRow = Math.max(this.#firstRow, row);
    this.#columns.release(row);
    let firstContent = this.contents.length;
    for (let kept = this.#firstRow; kept < this.#length; kept++)
      firstContent = Math.min(firstContent, this.content.get(kept));
    this.contents.release(firstContent);
    this.#forgetContents();
  }

  isDelete(row: number): boolean {
    return this.contents.isDelete(this.content.get(row));
  }

  /** Whether the event is a put whose revision deleted the key first. */
  recreatesKey(row: number): boolean {
    return this.contents.recreatesKey(this.content.get(row));
  }

  createRevision(row: number): number | undefined {
    return this.contents.createRevision(this.content.get(row));
  }

  /** The key's lease in hex; "" for none. */
  lease(row: number): string {
    return this.contents.lease(this.content.get(row));
  }

  response(row: number): number | undefined {
    const response = this.#response.get(row);
    return response === NO_RESPONSE ? undefined : response;
  }

  /** Whether the event has a prev_kv. */
  hasPrevious(row: number): boolean {
    return this.contents.hasPrevious(this.content.get(row));
  }

  /** The event's prev_kv: null if it had none, undefined if the watch did not request it. */
  previous(row: number): DeliveredEvent["previous"] {
    return this.contents.previous(this.content.get(row));
  }

  /** Appends an event. `key` is its key's column code, if that differs from `event.key`. */
  write(watcher: number, member: number, atNs: number, event: DeliveredEvent, key: number = event.key): void {
    this.deliver(this.contents.write(event, key), watcher, member, atNs, event.response);
  }

  /** @internal Appends a delivery of a row of `contents`. */
  deliver(content: number, watcher: number, member: number, atNs: number, response: number = NO_RESPONSE): void {
    const row = this.#length++;
    this.content.set(row, content);
    this.watcher.set(row, watcher);
    this.member.set(row, member);
    this.atNs.set(row, atNs);
    this.#response.set(row, response);
  }

  add(record: WatchEventRecord | DeliveriesRecord): void {
    if (record.type === "deliveries") {
      this.addDeliveries(record);
      return;
    }
    const member = this.texts.members.code(record.member);
    this.deliver(this.contents.add(record), record.watcher, member, record.atNs, record.response);
  }

  /** @internal Appends the record's deliveries that arrived before `untilNs`. */
  addDeliveries(record: DeliveriesRecord, untilNs: number = Number.POSITIVE_INFINITY): void {
    const contents: number[] = [];
    const members = record.members.map((name) => this.texts.members.code(name));
    forEachDelivery(record, (event, watcher, member, atNs, response) => {
      if (atNs >= untilNs) return;
      contents[event] ??= this.#contentRow(record.events[event] as EventContent);
      this.deliver(contents[event], watcher, members[member] as number, atNs, response);
    });
  }

  /** A large response fills a record with distinct events, so the next watcher's deliveries are in another record. */
  #contentRow(content: EventContent): number {
    const json = JSON.stringify(content);
    const known = this.#known.get(json);
    if (known !== undefined) {
      this.#sharedContents++;
      return known;
    }
    if (this.#knownBytes >= KNOWN_MAX_BYTES) this.#forgetContents();
    const row = this.contents.add(content);
    this.#known.set(json, row);
    this.#knownBytes += json.length + ENTRY_BYTES;
    return row;
  }

  #forgetContents(): void {
    this.#known.clear();
    this.#knownBytes = 0;
  }

  /** @internal Appends rows of another table. `change` is applied once to each of their contents. */
  copy(from: WatchEvents, rows: ArrayLike<number>, change?: (content: EventContent) => EventContent): void {
    const copies = new Int32Array(from.contents.length).fill(-1);
    const members: number[] = [];
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at] as number;
      const content = from.content.get(row);
      if (copies[content] === -1) {
        const record = from.contents.record(content);
        copies[content] = this.contents.add(change?.(record) ?? record);
      }
      const member = from.member.get(row);
      members[member] ??= this.texts.members.code(from.texts.members.text(member));
      const atNs = from.atNs.get(row);
      this.deliver(copies[content] as number, from.watcher.get(row), members[member], atNs, from.#response.get(row));
    }
  }

  /** The row as a history record. */
  record(row: number): WatchEventRecord {
    const content = this.contents.record(this.content.get(row));
    const member = this.texts.members.text(this.member.get(row));
    return eventRecord(content, this.watcher.get(row), member, this.atNs.get(row), this.response(row));
  }
}

/** Visits the record's deliveries in order. `event` and `member` are positions in its `events` and `members`. */
export function forEachDelivery(
  record: DeliveriesRecord,
  visit: (event: number, watcher: number, member: number, atNs: number, response: number | undefined) => void,
): void {
  const { event, watcher, member, response, afterNs } = record;
  let atNs = record.startNs;
  for (let at = 0; at < event.length; at++) {
    atNs += afterNs[at] as number;
    visit(event[at] as number, watcher[at] as number, member[at] as number, atNs, response[at] ?? undefined);
  }
}

/** The record of one delivery, with its fields in the order of the history's lines. */
export function eventRecord(
  { kind, key, value, revision, version, createRevision, lease, previous, anew }: EventContent,
  watcher: number,
  member: string,
  atNs: number,
  response: number | undefined,
): WatchEventRecord {
  const record: { -readonly [Name in keyof WatchEventRecord]: WatchEventRecord[Name] } = {
    type: "event",
    watcher,
    member,
    atNs,
    kind,
    key,
    value,
    revision,
    version,
  };
  if (createRevision !== undefined) record.createRevision = createRevision;
  if (lease !== undefined) record.lease = lease;
  if (response !== undefined) record.response = response;
  if (previous !== undefined) record.previous = previous;
  if (anew !== undefined) record.anew = anew;
  return record;
}
