/** Carries watch sessions over a cut: how much of the log they still need, and what remains of their records. */
import { partitionPoint } from "../../../base/partition-point.ts";
import { packDeliveries } from "../../history/deliveries.ts";
import type { DeliveriesRecord, WatcherRecord } from "../../model/history.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { PastWatch } from "../index/past.ts";
import { isRefusal, type Session } from "../index/watch-sessions.ts";
import { changesIn } from "../replay/watches.ts";
import type { Cut } from "./cut.ts";
import type { Settlement } from "./settlement.ts";

/** The latest session of each watcher that may deliver more events. */
export function unfinishedSessions(history: IndexedHistory): readonly Session[] {
  const latest = new Map(history.sessions.map((session) => [session.watcher, session]));
  return [...latest.values()].filter((session) => mayContinue(history, session));
}

/** The highest floor that leaves each watch the changes that it has yet to deliver, with the states before them. */
export function floorOfWatches(history: IndexedHistory, settlement: Settlement): number {
  let needed = Infinity;
  for (const sessions of Map.groupBy(unfinishedSessions(history), ({ selects }) => JSON.stringify(selects)).values()) {
    const { selects } = sessions[0] as Session;
    const changes = changesIn(history.store, selects);
    const nextUnsettled = settlement.nextUnsettledIn(selects);
    const lastAcknowledged =
      changes.findLast(({ modRevision }) => !history.isUnacknowledged(modRevision))?.modRevision ?? 0;
    for (const session of sessions) {
      const next = Math.max(session.first, session.last + 1);
      const owed = changes[partitionPoint(changes, ({ modRevision }) => modRevision < next)];
      if (isOpen(session)) needed = Math.min(needed, owed?.modRevision ?? Infinity, nextUnsettled(next));
      // One change is enough to show at the end that a closed watch did not catch up.
      else if (lastAcknowledged >= next) needed = Math.min(needed, lastAcknowledged);
    }
  }
  return needed - 1;
}

interface KeptWatches {
  readonly pasts: PastWatch[];
  readonly records: WatcherRecord[];
  readonly events: DeliveriesRecord[];
}

/** Releases each watcher's arrivals up to the first that must stay. */
export function cutWatches(history: IndexedHistory, cut: Cut): KeptWatches {
  const kept: Omit<KeptWatches, "events"> = { pasts: [], records: [] };
  const rows: number[] = [];
  const keep = ({ opened, events, notices }: Session, from: Position, ending: readonly WatcherRecord[]): void => {
    kept.records.push(...(opened === null ? [] : [opened]), ...ending);
    for (const { record } of notices.slice(from.notices)) kept.records.push(record);
    for (const row of events.subarray(from.events)) rows.push(row);
  };
  for (const [watcher, sessions] of Map.groupBy(history.sessions, (session) => session.watcher)) {
    let hasEvents = sessions[0]?.past?.hasEvents ?? false;
    for (const [at, session] of sessions.entries()) {
      const released = releasedOf(cut, session);
      hasEvents ||= released.events > 0;
      const isSpent = released.events === session.events.length && released.notices === session.notices.length;
      const isNeeded = at === sessions.length - 1 && mayContinue(history, session);
      if (isSpent && !isNeeded && (session.opened === null || releasesNotice(cut, session.opened))) continue;
      const ending = endingOf(session.notices.slice(0, released.notices).map(({ record }) => record));
      kept.pasts.push({ watcher, ...progressOf(history, cut, session, released), notices: ending.length, hasEvents });
      keep(session, released, ending);
      for (const later of sessions.slice(at + 1)) keep(later, { events: 0, notices: 0 }, []);
      break;
    }
  }
  // In the order of the table, the deliveries of an event are close enough to share a record.
  return { ...kept, events: packDeliveries(history.events, Int32Array.from(rows).sort()) };
}

/** A number of a session's events and notices. */
interface Position {
  readonly events: number;
  readonly notices: number;
}

function releasedOf(cut: Cut, { opened, events, notices }: Session): Position {
  // Without the record of its start, a session consists of its events.
  if (opened === null && events.length > 0) return { events: 0, notices: 0 };
  const firstKept = events.findIndex((row) => !cut.releasesEvent(row));
  const eventsMax = firstKept < 0 ? events.length : firstKept;
  const at = notices.findIndex(({ record, eventsBefore }) => eventsBefore > eventsMax || !releasesNotice(cut, record));
  return { events: Math.min(eventsMax, notices[at]?.eventsBefore ?? eventsMax), notices: at < 0 ? notices.length : at };
}

/** Whether nothing that a later epoch learns can change the result of a watcher's record. */
export function releasesNotice(cut: Cut, { what, fromNow, revision, atNs }: WatcherRecord): boolean {
  const shown = what === "progress" ? revision : fromNow ? revision - 1 : 0;
  return atNs < cut.beforeNs && shown <= cut.revision;
}

function progressOf(
  history: IndexedHistory,
  cut: Cut,
  session: Session,
  released: Position,
): Pick<PastWatch, "start" | "delivered" | "lastEvent" | "next"> {
  const { events, notices, past, start, first } = session;
  let delivered = past?.delivered ?? 0;
  for (let at = 0; at < released.events; at++)
    delivered = Math.max(delivered, history.events.revision.get(events[at] as number));
  for (const { record } of notices.slice(0, released.notices))
    if (record.what === "progress") delivered = Math.max(delivered, record.revision);
  const lastRow = events[released.events - 1];
  const lastEvent = lastRow === undefined ? past?.lastEvent : history.events.revision.get(lastRow);
  // A watch that started below the floor has not held it, so what it owes is not known.
  const owesFrom = history.isReleased(first - 1) ? 0 : cut.floor + 1;
  return {
    start: released.events > 0 ? start : (past?.start ?? null),
    delivered,
    ...(lastEvent !== undefined && { lastEvent }),
    next: Math.max(delivered + 1, owesFrom),
  };
}

/** The records that tell whether and how a session has ended. */
function endingOf(records: readonly WatcherRecord[]): WatcherRecord[] {
  const telling = [
    records.find(({ what }) => what === "cancel-requested"),
    records.find(({ what }) => what === "closed"),
    records.findLast(({ what }) => what === "refused"),
    records.findLast(isRefusal),
  ];
  return records.filter((record) => telling.includes(record));
}

function isOpen({ opened, events, notices }: Session): boolean {
  return (opened !== null || events.length > 0) && !notices.some(({ record }) => record.what === "closed");
}

/** Whether a watcher's latest session still matters. The plan's watchers must have caught up at the end. */
function mayContinue(history: IndexedHistory, session: Session): boolean {
  return isOpen(session) || session.watcher < history.recorded.header.watchers;
}
