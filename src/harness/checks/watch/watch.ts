import { Operations } from "../../history/operations.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import { exemptMembers } from "../../model/exempt.ts";
import type { OperationRecord, WatchEventRecord, WatcherRecord } from "../../model/history.ts";
import type { CheckResult } from "../../model/verdict.ts";
import { lacksWrites } from "../../plan/checks.ts";
import { count, describe, Findings } from "../findings.ts";
import { StoreFacts } from "../index/key-writes.ts";
import type { CheckKind, RunTables } from "../kind.ts";
import { atomic } from "./atomic.ts";
import { bookmarkable } from "./bookmarkable.ts";
import { filter } from "./filter.ts";
import { isCreate } from "./is-create.ts";
import { Truth } from "./known-changes.ts";
import { isSelected, type Session, type WatchCheck, type Wrong, watcherName } from "./model.ts";
import { ordered } from "./ordered.ts";
import { prevKv } from "./prev-kv.ts";
import { reliable } from "./reliable.ts";
import { resumable } from "./resumable.ts";
import { sessionsOf } from "./sessions.ts";
import { unique } from "./unique.ts";

/** What etcd promises to watchers. A finding begins with the name of the promise that it breaks. */
export const WATCH_CHECKS: readonly WatchCheck[] = [
  filter,
  ordered,
  unique,
  atomic,
  bookmarkable,
  resumable,
  reliable,
  isCreate,
  prevKv,
];

export interface WatchOptions {
  readonly initialRevision: number;
  /** False when others may write to the store, too. */
  readonly exclusive: boolean;
  /** How many there were, numbered from 0. */
  readonly watchers: number;
  /** Delivered but not recorded. */
  readonly eventsLost: number;
  /**
   * At the end watchers were given time to catch up: from then on each answers for every acknowledged write. Null when nobody
   * waited: what came after a watcher's last event is not judged. A watcher on a member that was silent by then proves nothing.
   */
  readonly waited: {
    readonly silentMembers: readonly string[];
    /** Their watchers need not catch up. */
    readonly exemptMembers?: readonly string[];
    /** Events were still arriving when the wait ended. */
    readonly progressing?: boolean;
  } | null;
}

export const WATCH: CheckKind = {
  name: "watch",
  label: "Watches",
  description: "Watchers are sent every change that they asked for: once, in order, whole and as it was.",
  whenEmpty: "No watch event was delivered",
  rules: WATCH_CHECKS.map(({ name }) => name),
  whyNotApplicable: (plan) =>
    plan.clients.watchersPerMember === 0
      ? "without watchers (clients.watchersPerMember) there is nothing to judge"
      : lacksWrites(plan),
  check: (records) => {
    const { operations, watchEvents, watchers, header } = records;
    return checkWatch(operations, watchEvents, watchers, {
      initialRevision: header.initialRevision,
      exclusive: header.exclusive ?? true,
      watchers: header.watchers,
      eventsLost: header.watchEventsLost,
      waited: waitedFor(records),
    });
  },
};

/**
 * Judges what watchers were sent by each of WATCH_CHECKS, session by session, against what the whole history says of the store.
 * The summary names what was broken, or what nothing in this history put to the test.
 */
export function checkWatch(
  records: Operations | readonly OperationRecord[],
  eventRecords: WatchEvents | readonly WatchEventRecord[],
  watchers: readonly WatcherRecord[],
  options: WatchOptions,
): CheckResult {
  const operations = Operations.of(records);
  const events = WatchEvents.of(eventRecords, operations.texts);
  const findings = new Findings();
  const undecided = (summary: string): CheckResult => findings.result(WATCH, events.length, "unknown", summary);
  if (options.eventsLost > 0)
    return undecided(`${count(options.eventsLost, "event")} came after the recorder was full.`);
  const broken = new Map<string, number>();
  const wrong = (name: string, who: string, ...[text, involved, atNs]: Parameters<Wrong>): void => {
    broken.set(name, (broken.get(name) ?? 0) + 1);
    findings.add(`${name}: ${who} ${text}`, involved, atNs);
  };
  const truth = new Truth(StoreFacts.of(operations, options.initialRevision), events, options.exclusive);
  for (const { event, text, operations: involved } of truth.contradictions)
    wrong(reliable.name, watcherName(event), text, involved, event.atNs);
  const sessions = sessionsOf(events, watchers);
  // Who begins ahead of all that was written, and is sent nothing, is sent what it is owed.
  const newest = truth.byRevision.length === 0 ? 0 : truth.changes.revision.get(truth.byRevision.at(-1) as number);
  const ahead = sessions.filter(
    ({ from, events: sent }) => newest > 0 && (from ?? 0) > newest + 1 && sent.length === 0,
  );
  const judgedEvents = events.length + ahead.length;
  const idle: string[] = [];
  for (const { name, judge } of WATCH_CHECKS) {
    let judged = 0;
    for (const session of sessions)
      judged += judge(session, truth, (...finding) => wrong(name, watcherName(session), ...finding));
    if (judged === 0) idle.push(name);
  }
  const doubt = checkTails(sessions, truth, options, (session, ...finding) =>
    wrong(reliable.name, watcherName(session), ...finding),
  );
  const heard = new Set(sessions.filter((session) => session.events.length > 0).map(({ watcher }) => watcher)).size;
  const silent = new Set(sessions.map(({ watcher }) => watcher)).size - heard;
  const scope = `${count(heard + silent, "watcher")}, ${count(events.length, "event")}`;
  if (findings.total > 0) {
    const rules = WATCH_CHECKS.map(({ name }) => name).filter((name) => broken.has(name));
    const names = rules.map((name) => `${name} (${broken.get(name)})`);
    return { ...findings.result(WATCH, judgedEvents, "valid", `${scope}: broken: ${names.join(", ")}.`), rules };
  }
  if (doubt !== null) return undecided(`${scope}: ${doubt}.`);
  const none = `none missing${options.waited === null ? " up to each watcher's last" : ""}`;
  const seen = silent > 0 ? ` (${count(silent, "watcher")} saw none)` : "";
  const untested = idle.length > 0 ? `; not put to the test: ${idle.join(", ")}` : "";
  return findings.result(
    WATCH,
    judgedEvents,
    "valid",
    `${scope}: all in order, none twice, ${none}${seen}${untested}.`,
  );
}

/** What each watcher's last session owed at the end. Returns why that cannot be told, or null. */
function checkTails(
  sessions: readonly Session[],
  truth: Truth,
  options: WatchOptions,
  wrong: (session: Session, ...finding: Parameters<Wrong>) => void,
): string | null {
  const latest = new Map(sessions.map((session) => [session.watcher, session]));
  const { operations, changes } = truth;
  let doubt: string | null = null;
  for (let watcher = 0; watcher < options.watchers; watcher++) {
    const session = latest.get(watcher);
    if (session === undefined) {
      doubt = `nothing is recorded of watcher ${watcher}`;
      continue;
    }
    if (options.waited === null || options.waited.exemptMembers?.includes(session.member)) continue;
    const owed = newestOwed(session, truth);
    if (owed < 0) continue;
    if (options.waited.silentMembers.includes(session.member)) {
      doubt = `${session.member} was silent at the end, and watcher ${watcher} with it`;
      continue;
    }
    if (options.waited.progressing === true) {
      doubt = `watcher ${watcher} on ${session.member} was still catching up when the wait ended`;
      continue;
    }
    const operation = operations.record(changes.write.get(owed));
    const revision = changes.revision.get(owed);
    const text = `got to rev ${session.last} and no further, but rev ${revision} had been acknowledged: ${describe(operation)}`;
    wrong(session, text, [operation], operation.endNs);
  }
  return doubt;
}

/** The newest change that was acknowledged and not sent; -1: there is none. */
function newestOwed(session: Session, { byRevision, changes, operations }: Truth): number {
  const { revision, key, write } = changes;
  for (let i = byRevision.length - 1; i >= 0; i--) {
    const change = byRevision[i] as number;
    if (write.get(change) < 0) continue;
    if (revision.get(change) <= session.last || revision.get(change) < session.first) return -1;
    if (isSelected(session, changes.isDelete(change), operations.texts.keys.text(key.get(change)))) return change;
  }
  return -1;
}

/** Whether watchers were given time to catch up, and which members were silent by then. */
function waitedFor({ events, header }: RunTables): WatchOptions["waited"] {
  const waited = events.find((event) => event.kind === "watchers-waited");
  if (waited === undefined) return null;
  const { revisions = {}, unserved = {} } = events.find((event) => event.kind === "converged") ?? {};
  return {
    silentMembers: header.members.filter((member) => (revisions[member] ?? -1) < 0 || unserved[member] === "reads"),
    exemptMembers: exemptMembers(events, header.members),
    progressing: waited.progressing === true,
  };
}
