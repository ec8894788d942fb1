/** The types and helpers that the watch rules share. */
import type { WatchEvents } from "../../history/watch-events.ts";
import type { OperationRecord, WatchEventRecord, WatcherRecord, WatchSelection } from "../../model/history.ts";
import type { Rows } from "../index/rows.ts";
import type { KnownChanges } from "./known-changes.ts";

/** One watch from its start revision on. Reopening a watcher begins a new session. */
export interface Session {
  readonly watcher: number;
  readonly member: string;
  /** The requested start revision; null if it was not recorded. */
  readonly from: number | null;
  /** The key range and event filter; null for all events of all keys. */
  readonly selects: WatchSelection | null;
  /** Rows of the session's events, in order of arrival. */
  readonly events: Rows;
  /** The session's progress notifications and close records, each with the number of events that preceded it. */
  readonly notices: readonly Notice[];
  /**
   * The revisions that the session covers: from its start (or first event) to its last event or progress notification.
   */
  readonly first: number;
  readonly last: number;
}

export interface Notice {
  readonly record: WatcherRecord;
  readonly eventsBefore: number;
}

/** Reports one violation. `text` follows the watcher's name: "received rev 3 twice". */
export type ReportViolation = (text: string, operations: readonly OperationRecord[], atNs: number) => void;

/**
 * One of the nine watch guarantees, named as in etcd's robustness tests. `check` examines one session in one pass and
 * returns the number of items that it checked; a rule with a total of 0 is reported as not exercised.
 */
export interface WatchCheck {
  readonly name: string;
  check(session: Session, known: KnownChanges, report: ReportViolation): number;
}

export function watcherName({ watcher, member }: { readonly watcher: number; readonly member: string }): string {
  return `watcher ${watcher} on ${member}`;
}

export function eventName(event: Pick<WatchEventRecord, "kind" | "key" | "value" | "revision">): string {
  const what = event.kind === "put" ? `put of ${event.key} = ${event.value}` : `delete of ${event.key}`;
  return `rev ${event.revision} (${what})`;
}

/** Whether a change matches the session's key range and event filter. */
export function isSelected({ selects }: Session, isDelete: boolean, key: string): boolean {
  if (selects === null) return true;
  if (key < selects.from || (selects.to !== null && key >= selects.to)) return false;
  return selects.kinds === "all" || selects.kinds === (isDelete ? "deletes" : "puts");
}

/** A string that identifies an event's change by revision and key. */
export function changeName(events: WatchEvents, row: number): string {
  return `${events.revision.get(row)} ${events.key.get(row)}`;
}
