/** Checks the events that watchers received against etcd's watch guarantees. */
import { Operations } from "../../history/operations.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import { exemptMembers } from "../../model/exempt.ts";
import type { OperationRecord, WatchEventRecord, WatcherRecord } from "../../model/history.ts";
import type { CheckResult } from "../../model/verdict.ts";
import { lacksWrites } from "../../plan/checks.ts";
import { count, describe, Findings } from "../findings.ts";
import { WriteIndex } from "../index/key-writes.ts";
import type { CheckKind, RunHistory } from "../kind.ts";
import { atomic } from "./atomic.ts";
import { bookmarkable } from "./bookmarkable.ts";
import { filter } from "./filter.ts";
import { isCreate } from "./is-create.ts";
import { KnownChanges } from "./known-changes.ts";
import { isSelected, type ReportViolation, type Session, type WatchCheck, watcherName } from "./model.ts";
import { ordered } from "./ordered.ts";
import { prevKv } from "./prev-kv.ts";
import { reliable } from "./reliable.ts";
import { resumable } from "./resumable.ts";
import { sessionsOf } from "./sessions.ts";
import { unique } from "./unique.ts";

/** etcd's watch guarantees. Each finding starts with the name of the rule that it violates. */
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
  /** False if other clients may write to the store too. */
  readonly exclusive: boolean;
  /** Number of watchers. Their ids start at 0. */
  readonly watchers: number;
  /** Number of events that were delivered but not recorded. */
  readonly eventsLost: number;
  /**
   * Set if the run waited for watchers to catch up, after which each must have delivered every acknowledged write. If
   * null, changes after a watcher's last event are not checked. A lagging watcher on an unresponsive member is
   * inconclusive.
   */
  readonly waited: {
    readonly unresponsiveMembers: readonly string[];
    /** Members whose watchers need not catch up. */
    readonly exemptMembers?: readonly string[];
    /** Whether events were still arriving when the wait ended. */
    readonly progressing?: boolean;
  } | null;
}

export const WATCH: CheckKind = {
  name: "watch",
  label: "Watches",
  description: "Watchers receive every matching change exactly once, in order, atomically per revision, and unaltered.",
  whenEmpty: "No watch event was delivered",
  rules: WATCH_CHECKS.map(({ name }) => name),
  whyNotApplicable: (plan) =>
    plan.clients.watchersPerMember === 0 ? "requires watchers (clients.watchersPerMember)" : lacksWrites(plan),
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
 * Checks every session against each of WATCH_CHECKS, using the changes known from the whole history. The summary names
 * the violated rules, or else the rules that this history did not exercise.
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
  const inconclusive = (summary: string): CheckResult => findings.result(WATCH, events.length, "unknown", summary);
  if (options.eventsLost > 0)
    return inconclusive(`${count(options.eventsLost, "event")} could not be recorded: the history was full.`);
  const violations = new Map<string, number>();
  const report = (name: string, who: string, ...[text, involved, atNs]: Parameters<ReportViolation>): void => {
    violations.set(name, (violations.get(name) ?? 0) + 1);
    findings.add(`${name}: ${who} ${text}`, involved, atNs);
  };
  const known = new KnownChanges(WriteIndex.of(operations, options.initialRevision), events, options.exclusive);
  for (const { event, text, operations: involved } of known.contradictions)
    report(reliable.name, watcherName(event), text, involved, event.atNs);
  const sessions = sessionsOf(events, watchers);
  // A watch from a future revision that receives nothing is correct, and counts as checked.
  const newest = known.byRevision.length === 0 ? 0 : known.changes.revision.get(known.byRevision.at(-1) as number);
  const ahead = sessions.filter(
    ({ from, events: sent }) => newest > 0 && (from ?? 0) > newest + 1 && sent.length === 0,
  );
  const checkedEvents = events.length + ahead.length;
  const unexercised: string[] = [];
  for (const { name, check } of WATCH_CHECKS) {
    let checked = 0;
    for (const session of sessions)
      checked += check(session, known, (...finding) => report(name, watcherName(session), ...finding));
    if (checked === 0) unexercised.push(name);
  }
  const doubt = checkTails(sessions, known, options, (session, ...finding) =>
    report(reliable.name, watcherName(session), ...finding),
  );
  const active = new Set(sessions.filter((session) => session.events.length > 0).map(({ watcher }) => watcher)).size;
  const empty = new Set(sessions.map(({ watcher }) => watcher)).size - active;
  const scope = `${count(active + empty, "watcher")}, ${count(events.length, "event")}`;
  if (findings.total > 0) {
    const rules = WATCH_CHECKS.map(({ name }) => name).filter((name) => violations.has(name));
    const names = rules.map((name) => `${name} (${violations.get(name)})`);
    return { ...findings.result(WATCH, checkedEvents, "valid", `${scope}: violated ${names.join(", ")}.`), rules };
  }
  if (doubt !== null) return inconclusive(`${scope}: ${doubt}.`);
  const none = `none missing${options.waited === null ? " up to each watcher's last event" : ""}`;
  const seen = empty > 0 ? ` (${count(empty, "watcher")} received none)` : "";
  const untested = unexercised.length > 0 ? `; not exercised: ${unexercised.join(", ")}` : "";
  return findings.result(
    WATCH,
    checkedEvents,
    "valid",
    `${scope}: in order, no duplicates, ${none}${seen}${untested}.`,
  );
}

/** Checks that each watcher's last session caught up. Returns why the check is inconclusive, or null. */
function checkTails(
  sessions: readonly Session[],
  known: KnownChanges,
  options: WatchOptions,
  report: (session: Session, ...finding: Parameters<ReportViolation>) => void,
): string | null {
  const latest = new Map(sessions.map((session) => [session.watcher, session]));
  const { operations, changes } = known;
  let doubt: string | null = null;
  for (let watcher = 0; watcher < options.watchers; watcher++) {
    const session = latest.get(watcher);
    if (session === undefined) {
      doubt = `the history has no record of watcher ${watcher}`;
      continue;
    }
    if (options.waited === null || options.waited.exemptMembers?.includes(session.member)) continue;
    const missing = newestMissing(session, known);
    if (missing < 0) continue;
    if (options.waited.unresponsiveMembers.includes(session.member)) {
      doubt = `${session.member} was unresponsive at the end, so watcher ${watcher} could not catch up`;
      continue;
    }
    if (options.waited.progressing === true) {
      doubt = `watcher ${watcher} on ${session.member} was still catching up when the wait ended`;
      continue;
    }
    const operation = operations.record(changes.write.get(missing));
    const revision = changes.revision.get(missing);
    const text = `stopped at rev ${session.last}, but rev ${revision} had been acknowledged: ${describe(operation)}`;
    report(session, text, [operation], operation.endNs);
  }
  return doubt;
}

/** The newest acknowledged change that the session should have received after its last event, or -1. */
function newestMissing(session: Session, { byRevision, changes, operations }: KnownChanges): number {
  const { revision, key, write } = changes;
  for (let i = byRevision.length - 1; i >= 0; i--) {
    const change = byRevision[i] as number;
    if (write.get(change) < 0) continue;
    if (revision.get(change) <= session.last || revision.get(change) < session.first) return -1;
    if (isSelected(session, changes.isDelete(change), operations.texts.keys.text(key.get(change)))) return change;
  }
  return -1;
}

/** The details of the final wait for watchers, or null if the run did not wait. */
function waitedFor({ events, header }: RunHistory): WatchOptions["waited"] {
  const waited = events.find((event) => event.kind === "watchers-waited");
  if (waited === undefined) return null;
  const { revisions = {}, unserved = {} } = events.find((event) => event.kind === "converged") ?? {};
  return {
    unresponsiveMembers: header.members.filter(
      (member) => (revisions[member] ?? -1) < 0 || unserved[member] === "reads",
    ),
    exemptMembers: exemptMembers(events, header.members),
    progressing: waited.progressing === true,
  };
}
