/** Splits each watcher's events and lifecycle records into sessions. */
import type { WatchEvents } from "../../history/watch-events.ts";
import { clip } from "../../model/format.ts";
import { CANCELED_PREFIX, type WatcherRecord, type WatchSelection } from "../../model/history.ts";
import { precedes } from "../model/store.ts";
import { groupedBy, numbersOf, type Rows, rowsFrom, sortedWith } from "../rows.ts";
import type { PastWatch } from "./past.ts";

/** One watch from its start revision on. Reopening a watcher begins a new session. */
export interface Session {
  readonly watcher: number;
  readonly member: string;
  /** Null if the start was not recorded. */
  readonly opened: WatcherRecord | null;
  readonly selects: WatchSelection;
  /** Rows of the session's events, in order of arrival. */
  readonly events: Rows;
  /** The session's other records, each with the number of events that preceded it. */
  readonly notices: readonly { readonly record: WatcherRecord; readonly eventsBefore: number }[];
  /** What earlier epochs have released of it. */
  readonly past: PastWatch | undefined;
  /** Its start revision, or that of its first event. */
  readonly start: number;
  /** The revisions that it covers: from its start (or the end of `past`) to its last event or progress notification. */
  readonly first: number;
  readonly last: number;
}

const REASON_SHOWN_MAX = 200;
const EVERYTHING: WatchSelection = { from: "", to: null, kinds: "all" };

/** Whether a change matches a watch's key range and event filter. */
export function isSelected({ from, to, kinds }: WatchSelection, isDelete: boolean, key: string): boolean {
  return !precedes(key, from) && (to === null || precedes(key, to)) && kinds !== (isDelete ? "puts" : "deletes");
}

/** Whether a watch was not created, or was cancelled by its member, for another reason than a compaction. */
export function isRefusal({ what, reason, compactRevision }: WatcherRecord): boolean {
  return !compactRevision && (what === "refused" || (what === "closed" && reason.startsWith(CANCELED_PREFIX)));
}

export function refusalText({ member, watcher, reason }: WatcherRecord): string {
  return `${member} refused watcher ${watcher} (${clip(reason, REASON_SHOWN_MAX)})`;
}

/** The sessions of all watchers. Each `opened` record begins a new one. */
export function sessionsOf(
  events: WatchEvents,
  watchers: readonly WatcherRecord[],
  pasts: readonly PastWatch[] = [],
): Session[] {
  const pastOf = new Map(pasts.map((past) => [past.watcher, past]));
  const records = new Map<number, WatcherRecord[]>();
  for (const record of watchers) {
    const own = records.get(record.watcher);
    if (own === undefined) records.set(record.watcher, [record]);
    else own.push(record);
  }
  const all = rowsFrom(0, events.length);
  const rows = new Map(
    groupedBy(all, (row) => events.watcher.get(row)).map((own) => [events.watcher.get(own[0] as number), own]),
  );
  return [...new Set([...records.keys(), ...rows.keys()])].flatMap((watcher) =>
    new Arrivals(events, records.get(watcher) ?? [], rows.get(watcher) ?? new Int32Array(0)).sessions(
      pastOf.get(watcher),
    ),
  );
}

/**
 * The events and records of one watcher in order of arrival. An event is its row, and record i is encoded as -1 - i.
 */
class Arrivals {
  readonly #events: WatchEvents;
  readonly #records: readonly WatcherRecord[];
  readonly #order: Rows;

  constructor(events: WatchEvents, records: readonly WatcherRecord[], rows: Rows) {
    this.#events = events;
    this.#records = records;
    const arrivals = new Int32Array(records.length + rows.length);
    for (let i = 0; i < records.length; i++) arrivals[i] = -1 - i;
    arrivals.set(rows, records.length);
    const timesNs = numbersOf(arrivals, (arrival) => this.#atNs(arrival));
    this.#order = sortedWith(arrivals, timesNs);
    this.#breakTies(timesNs);
  }

  sessions(past: PastWatch | undefined): Session[] {
    const order = this.#order;
    const sessions: Session[] = [];
    for (let begin = 0, end = 1; end <= order.length; end++) {
      if (end < order.length && this.#rank(order[end] as number) !== 0) continue;
      sessions.push(this.#session(order.subarray(begin, end), begin === 0 ? past : undefined));
      begin = end;
    }
    return sessions;
  }

  /**
   * Orders arrivals with equal timestamps: by response number if recorded, otherwise `opened` before events before
   * notifications. The sort is stable, so ties keep their delivery order.
   */
  #breakTies(timesNs: Float64Array): void {
    const order = this.#order;
    let isInOrder = true;
    for (let begin = 0, end = 1; end <= order.length; end++) {
      if (end < order.length && timesNs[end] === timesNs[begin]) {
        isInOrder &&= this.#isSameResponse(order[end - 1] as number, order[end] as number);
        continue;
      }
      if (!isInOrder) order.subarray(begin, end).sort((a, b) => this.#compare(a, b));
      begin = end;
      isInOrder = true;
    }
  }

  #isSameResponse(a: number, b: number): boolean {
    return a >= 0 && b >= 0 && this.#events.response(a) === this.#events.response(b);
  }

  #compare(a: number, b: number): number {
    const [one, other] = [this.#rank(a), this.#rank(b)];
    // Response numbers restart with each `opened` record, so they cannot place that record itself.
    if (one !== 0 && other !== 0) {
      const [response, another] = [this.#response(a), this.#response(b)];
      if (response !== undefined && another !== undefined) return response - another || one - other;
    }
    return one - other;
  }

  #rank(arrival: number): number {
    if (arrival >= 0) return 1;
    return this.#record(arrival).what === "opened" ? 0 : 2;
  }

  #record(arrival: number): WatcherRecord {
    return this.#records[-1 - arrival] as WatcherRecord;
  }

  #atNs(arrival: number): number {
    return arrival >= 0 ? this.#events.atNs.get(arrival) : this.#record(arrival).atNs;
  }

  #response(arrival: number): number | undefined {
    return arrival >= 0 ? this.#events.response(arrival) : this.#record(arrival).response;
  }

  #session(arrivals: Rows, past: PastWatch | undefined): Session {
    const head = arrivals[0] as number;
    const { watcher, member } = head >= 0 ? this.#events.record(head) : this.#record(head);
    const opened = head < 0 && this.#rank(head) === 0 ? this.#record(head) : null;
    const rows = new Int32Array(arrivals.length);
    const notices: Session["notices"][number][] = [];
    let eventsBefore = 0;
    let last = 0;
    let progress = 0;
    for (let at = 0; at < arrivals.length; at++) {
      const arrival = arrivals[at] as number;
      if (arrival >= 0) {
        rows[eventsBefore++] = arrival;
        last = Math.max(last, this.#events.revision.get(arrival));
      } else if (this.#record(arrival) !== opened) {
        const record = this.#record(arrival);
        notices.push({ record, eventsBefore });
        if (record.what === "progress") progress = Math.max(progress, record.revision);
      }
    }
    const events = rows.subarray(0, eventsBefore);
    const firstEvent = events.length === 0 ? null : this.#events.revision.get(events[0] as number);
    // etcd registers a watch from now before it reads the revision for the header, so earlier events may follow.
    const requested = opened?.fromNow ? Math.min(opened.revision, firstEvent ?? opened.revision) : opened?.revision;
    const start = past?.start ?? requested ?? firstEvent ?? progress + 1;
    return {
      watcher,
      member,
      opened,
      selects: opened?.selects ?? EVERYTHING,
      events,
      notices,
      past,
      start,
      first: Math.max(start, past?.next ?? start),
      last: Math.max(last, progress),
    };
  }
}
