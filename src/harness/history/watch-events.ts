/** Columnar in-memory storage for the watch events of a history. */
import type { DeliveriesRecord, EventContent, WatchEventRecord } from "../model/history.ts";
import { type CodedContent, EventContents } from "./event-contents.ts";
import { Columns, type IntColumn } from "./numbers.ts";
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

/** A column of the contents, read by the row of a delivery. */
class ContentColumn {
  readonly #contents: IntColumn;
  readonly #values: IntColumn;

  constructor(contents: IntColumn, values: IntColumn) {
    this.#contents = contents;
    this.#values = values;
  }

  get(row: number): number {
    return this.#values.get(this.#contents.get(row));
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
  readonly key: ContentColumn;
  /** The code of the value that was written. Set only for puts. */
  readonly value: ContentColumn;
  readonly revision: ContentColumn;
  readonly version: ContentColumn;
  readonly #response = this.#columns.add();
  #length = 0;
  #firstRow = 0;

  constructor(texts: OperationTexts = newTexts()) {
    this.texts = texts;
    this.contents = new EventContents(texts);
    this.key = new ContentColumn(this.content, this.contents.key);
    this.value = new ContentColumn(this.content, this.contents.value);
    this.revision = new ContentColumn(this.content, this.contents.revision);
    this.version = new ContentColumn(this.content, this.contents.version);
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

  /** @internal Frees the rows before `row`, and the contents that only they use. The others keep their numbers. */
  release(row: number): void {
    this.#firstRow = Math.max(this.#firstRow, row);
    this.#columns.release(row);
    let firstContent = this.contents.length;
    for (let kept = this.#firstRow; kept < this.#length; kept++)
      firstContent = Math.min(firstContent, this.content.get(kept));
    this.contents.release(firstContent);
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
    const { members } = this.texts;
    if (record.type !== "deliveries") {
      this.deliver(
        this.contents.add(record),
        record.watcher,
        members.code(record.member),
        record.atNs,
        record.response,
      );
      return;
    }
    const contents = record.events.map((content) => this.contents.add(content));
    const codes = record.members.map((name) => members.code(name));
    let atNs = record.startNs;
    for (let at = 0; at < record.event.length; at++) {
      const content = contents[record.event[at] as number] as number;
      const member = codes[record.member[at] as number] as number;
      atNs += record.afterNs[at] as number;
      this.deliver(content, record.watcher[at] as number, member, atNs, record.response[at] ?? undefined);
    }
  }

  /** @internal Appends rows of another table. `change` is applied once to each of their contents. */
  copy(from: WatchEvents, rows: Iterable<number>, change?: (content: EventContent) => EventContent): void {
    const copies = new Int32Array(from.contents.length).fill(-1);
    const members: number[] = [];
    for (const row of rows) {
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
