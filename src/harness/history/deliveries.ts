/** Packs the rows of `WatchEvents` into `deliveries` records, which have each event once, and unpacks them. */
import type { DeliveriesRecord, EventContent, WatchEventRecord } from "../model/history.ts";
import { eventRecord, forEachDelivery, type WatchEvents } from "./watch-events.ts";

/** These keep a record's line far below the limit of the reader, and the time to write it near a millisecond. */
export const DELIVERIES_MAX = 4096;
const EVENTS_MAX = 512;

/** The records of these rows, in their order. */
export function packDeliveries(table: WatchEvents, rows: ArrayLike<number>): DeliveriesRecord[] {
  const records: DeliveriesRecord[] = [];
  for (let first = 0; first < rows.length;) {
    const record = packFrom(table, rows, first);
    records.push(record);
    first += record.event.length;
  }
  return records;
}

/** Packs as many rows from position `first` on as one record holds. Its times must not decrease. */
function packFrom(table: WatchEvents, rows: ArrayLike<number>, first: number): DeliveriesRecord {
  const events = new Positions();
  const members = new Positions();
  const event: number[] = [];
  const watcher: number[] = [];
  const member: number[] = [];
  const response: (number | null)[] = [];
  const afterNs: number[] = [];
  const end = Math.min(rows.length, first + DELIVERIES_MAX);
  const startNs = table.atNs.get(rows[first] as number);
  let previousNs = startNs;
  for (let at = first; at < end && events.numbers.length < EVENTS_MAX; at++) {
    const row = rows[at] as number;
    const atNs = table.atNs.get(row);
    if (atNs < previousNs) break;
    event.push(events.of(table.content.get(row)));
    watcher.push(table.watcher.get(row));
    member.push(members.of(table.member.get(row)));
    response.push(table.response(row) ?? null);
    afterNs.push(atNs - previousNs);
    previousNs = atNs;
  }
  return {
    type: "deliveries",
    startNs,
    endNs: previousNs,
    events: events.numbers.map((content) => table.contents.record(content)),
    members: members.numbers.map((code) => table.texts.members.text(code)),
    event,
    watcher,
    member,
    response,
    afterNs,
  };
}

/** Lists distinct numbers in order of their first appearance. */
class Positions {
  readonly numbers: number[] = [];
  readonly #positions = new Map<number, number>();
  #last = 0;

  of(number: number): number {
    if (this.#last >= this.numbers.length || this.numbers[this.#last] !== number) this.#last = this.#lookUp(number);
    return this.#last;
  }

  #lookUp(number: number): number {
    const known = this.#positions.get(number);
    if (known !== undefined) return known;
    this.#positions.set(number, this.numbers.length);
    return this.numbers.push(number) - 1;
  }
}

/** The `event` records that `record` stands for. */
export function unpackDeliveries(record: DeliveriesRecord): WatchEventRecord[] {
  const events: WatchEventRecord[] = [];
  forEachDelivery(record, (event, watcher, member, atNs, response) => {
    const content = record.events[event] as EventContent;
    events.push(eventRecord(content, watcher, record.members[member] as string, atNs, response));
  });
  return events;
}
