/** Compares what each watch delivered with the log, by the rules that etcd's robustness tests name. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { RunHistory } from "../../history/run-history.ts";
import type { Doubt } from "../../model/doubts.ts";
import type { WatcherRecord, WatchSelection } from "../../model/history.ts";
import { finalMembers, pastAndFinalMembers } from "../../model/membership.ts";
import { exemptMembers } from "../../policy/exempt.ts";
import { BY_RECORDS, type Proven } from "../gaps/proven.ts";
import { isRefusal, isSelected, refusalText, type Session } from "../index/watch-sessions.ts";
import { deviationOfState, isSameState } from "../model/difference.ts";
import { type Key, type KeyChange, type KeyState, type ModelStore, NO_WRITER, UNKNOWN } from "../model/store.ts";
import { mismatchText, stateText } from "../steps.ts";
import type { AnomalySource, Explanation } from "./anomaly.ts";
import { checkCancellation } from "./cancellations.ts";
import type { Compactions } from "./compactions.ts";
import { type Replay, SHARED } from "./replay.ts";
import { changeText, explainGap, type SkippedChange, type WatchGap } from "./watch-gaps.ts";
import { isChangeCertain, isOrderCertain, provesEvent } from "./watch-proofs.ts";

/**
 * Checks every session. Returns why the check is inconclusive, or null. Correct events from below an acknowledged
 * compaction are accepted, because the watch's member may not have applied that compaction yet.
 */
export function checkWatches(replay: Replay, compactions: Compactions): Doubt | null {
  const { sessions, store, recorded } = replay.history;
  if (recorded.header.watchEventsLost > 0) return null;
  const selected = new Map<string, readonly KeyChange[]>();
  const waitedNs = recorded.events.find(({ kind }) => kind === "watchers-waited")?.atNs ?? Number.POSITIVE_INFINITY;
  const latest = new Map<number, SessionCheck>();
  const matches: Matches = new Array(replay.history.events.contents.length);
  for (const session of sessions) {
    const { from, to, kinds } = session.selects;
    const name = JSON.stringify([from, to, kinds]);
    const expected = selected.get(name) ?? changesIn(store, session.selects);
    selected.set(name, expected);
    const check = new SessionCheck(replay, compactions, session, expected, matches);
    check.run();
    // The run does not wait for a watch that starts after its wait, such as a replay after a reconnect.
    const isLate = (session.opened?.atNs ?? 0) > waitedNs;
    const earlier = latest.get(session.watcher);
    if (!isLate || earlier === undefined || earlier.lastMissing() !== undefined) latest.set(session.watcher, check);
  }
  countWatchers(replay);
  return replay.history.continuation?.isLast === false ? null : checkCatchUp(recorded, latest);
}

/** Counts the watchers, and those with events, unless an earlier epoch has done so. */
function countWatchers(replay: Replay): void {
  const { history } = replay;
  for (const own of Map.groupBy(history.sessions, ({ watcher }) => watcher).values()) {
    const { past, opened, notices } = own[0] as Session;
    const row = own.find(({ events }) => events.length > 0)?.events[0];
    const event = row === undefined ? undefined : history.eventIndex(row);
    if (history.isNew(opened ?? notices[0]?.record ?? (event as number))) replay.exercise("watch", "watchers");
    if (event !== undefined && history.isNew(event) && !past?.hasEvents) replay.exercise("watch", "active watchers");
  }
}

/** If the run waited for the plan's watchers, each must have delivered every acknowledged write that it selects. */
function checkCatchUp({ header, events }: RunHistory, latest: ReadonlyMap<number, SessionCheck>): Doubt | null {
  const waited = events.find((event) => event.kind === "watchers-waited");
  const { revisions = {}, unserved = {} } = events.find((event) => event.kind === "converged") ?? {};
  const exempt = exemptMembers(events, finalMembers(header.members, events));
  const members = pastAndFinalMembers(header.members, events);
  let lacking: string | null = null;
  let refused: string | null = null;
  for (let watcher = 0; watcher < header.watchers; watcher++) {
    const check = latest.get(watcher);
    if (check === undefined) {
      lacking = `the history has no record of watcher ${watcher}`;
      break;
    }
    const { member, opened } = check.session;
    const missing = waited === undefined || exempt.includes(member) ? undefined : check.lastMissing();
    const refusal = refusalOf(check.session, waited?.atNs);
    const isUnresponsive = members.includes(member) && ((revisions[member] ?? -1) < 0 || unserved[member] === "reads");
    if (missing !== undefined && isUnresponsive)
      lacking = `${member} was unresponsive at the end, so watcher ${watcher} could not catch up`;
    else if (refusal !== undefined && (missing !== undefined || opened === null))
      refused = `${refusalText(refusal)}, so it could not catch up`;
    else if (missing === undefined) continue;
    else if (waited?.progressing) lacking = `watcher ${watcher} on ${member} was still catching up when the wait ended`;
    else check.reportStall(missing);
  }
  if (refused !== null) return { cause: "watch-refused", text: refused };
  return lacking === null ? null : { cause: "missing-data", text: lacking };
}

/**
 * The member's last refusal to continue or to replace a watch. Its client knows that no events will come, so none are
 * lost. A watch that was still open at the end of the final wait has stalled, whatever happened to it afterwards.
 */
function refusalOf({ opened, notices }: Session, waitedNs = Number.POSITIVE_INFINITY): WatcherRecord | undefined {
  const records = notices.map(({ record }) => record);
  const closedNs = records.find(({ what }) => what === "closed")?.atNs ?? Number.POSITIVE_INFINITY;
  const wasOpen = opened !== null && opened.atNs <= waitedNs && waitedNs < closedNs;
  return wasOpen ? undefined : records.findLast(isRefusal);
}

/** The changes of the log that a watch selects, in order. */
export function changesIn(store: ModelStore, selects: WatchSelection): readonly KeyChange[] {
  const keys = store.loadedIn({ key: selects.from, rangeEnd: selects.to ?? "\0" });
  const names = new Set(keys);
  const isIncluded = ({ key, version, index }: KeyChange): boolean =>
    index >= 0 && names.has(key) && selects.kinds !== (version === 0 ? "puts" : "deletes");
  const changeCount = keys.reduce((sum, { changes }) => sum + changes.length, 0);
  if (2 * changeCount > store.log.length) return store.log.filter(isIncluded);
  return keys.flatMap(({ changes }) => changes.filter(isIncluded)).sort((a, b) => a.index - b.index);
}

/**
 * For each content of an event: the change that it has been found to show in every field, including its prev_kv. That
 * holds for all its deliveries. A content that differs is compared again for each, so each is reported.
 */
type Matches = (KeyChange | undefined)[];

class SessionCheck {
  readonly #replay: Replay;
  readonly #compactions: Compactions;
  readonly #matches: Matches;
  readonly session: Session;
  /** The changes that the session selects, and the range of those that it covers. */
  readonly #expected: readonly KeyChange[];
  readonly #begin: number;
  readonly #end: number;
  /** For each change from `#begin` on: the event that delivered it plus one, or 0. */
  readonly #deliveredBy: Int32Array;
  /** The revisions of events that match no change. What they replace is not reported as missed too. */
  readonly #altered = new Set<number>();
  /** The position of the furthest change delivered, its event, and the latest progress notification. */
  #position: number;
  #row = -1;
  #progress: WatcherRecord | null = null;
  #isCancelling = false;
  readonly #uses = { Atomic: 0, Bookmarkable: 0, PrevKV: 0 };

  constructor(
    replay: Replay,
    compactions: Compactions,
    session: Session,
    expected: readonly KeyChange[],
    matches: Matches,
  ) {
    this.#replay = replay;
    this.#matches = matches;
    this.#compactions = compactions;
    this.session = session;
    this.#expected = expected;
    this.#begin = partitionPoint(expected, ({ modRevision }) => modRevision < session.first);
    this.#end = partitionPoint(expected, ({ modRevision }) => modRevision <= session.last);
    this.#deliveredBy = new Int32Array(Math.max(0, this.#end - this.#begin));
    this.#position = this.#begin - 1;
  }

  run(): void {
    const { history } = this.#replay;
    const { member, events, notices, opened, first, last, past } = this.session;
    if (first <= last && history.isReleased(first - 1)) this.#replay.cannotCompare("watch", member, first);
    const checked = past?.notices ?? 0;
    this.#isCancelling = notices.slice(0, checked).some(({ record }) => record.what === "cancel-requested");
    let next = 0;
    for (const notice of notices.slice(checked)) {
      for (; next < notice.eventsBefore; next++) this.#event(events[next] as number);
      this.#notice(notice.record);
      checkCancellation(this.#replay, this.#compactions, this.session, notice);
    }
    for (; next < events.length; next++) this.#event(events[next] as number);
    this.#missed();
    const { store } = history;
    let newEvents = 0;
    for (let at = 0; at < events.length; at++) if (history.isNew(history.eventIndex(events[at] as number))) newEvents++;
    const hasChanges = store.log.length > 0 || history.initialRevision > history.floor;
    // A watch from a future revision that receives nothing is correct, and counts as checked.
    const isAhead = events.length === 0 && hasChanges && first > this.#replay.gaps.clock.lastRevision + 1;
    const uses = {
      events: newEvents,
      responses: newEvents + (isAhead && history.continuation?.isLast !== false ? 1 : 0),
      Resumable: opened === null ? 0 : events.length,
    };
    for (const [rule, times] of [...Object.entries(this.#uses), ...Object.entries(uses)])
      this.#replay.exercise("watch", rule, times);
    for (const rule of ["Ordered", "Unique", "Reliable", "IsCreate"])
      this.#replay.exercise("watch", rule, events.length);
    if (this.#expected.length < store.log.length) this.#replay.exercise("watch", "Filter", events.length);
  }

  /** The last acknowledged change after the revisions that the session covers. */
  lastMissing(): KeyChange | undefined {
    const later = this.#expected.slice(Math.max(this.#begin, this.#end));
    return later.findLast(({ modRevision }) => !this.#replay.history.isUnacknowledged(modRevision));
  }

  reportStall(missing: KeyChange): void {
    const { events, notices, opened } = this.session;
    const last =
      events.length > 0 ? this.#replay.history.eventIndex(events.at(-1) as number) : (opened as WatcherRecord);
    const { key, modRevision: revision, writer } = missing;
    if (this.#replay.sharedKeys.has(key)) return;
    const source = notices.at(-1)?.record ?? last;
    const isProven = isChangeCertain(this.#replay, missing);
    const explain = (): Explanation => ({
      class: "stalled watch",
      reason: `it never received ${changeText(missing)}`,
      against: writer,
      context: opened === null ? [] : [opened],
    });
    this.#replay.anomalies.add({ check: "watch", rule: "Reliable", source, key, revision, isProven, explain });
  }

  #event(row: number): void {
    const { history } = this.#replay;
    const { events } = history;
    const { selects, opened, start, past } = this.session;
    const { initialRevision } = history.recorded.header;
    const content = events.content.get(row);
    if (this.#takeAsNext(row, content)) return;
    const key = history.keyOf(events.contents.key.get(content));
    const revision = events.contents.revision.get(content);
    const isDelete = events.contents.isDelete(content);
    const source = history.eventIndex(row);
    const found = this.#find(key, revision, isDelete);
    const at =
      isDelete && found >= 0 && this.#replay.gaps.candidates.undone.has(key) ? this.#deleteOf(row, found) : found;
    if (at < 0) {
      this.#altered.add(revision);
      if (!isSelected(selects, isDelete, key.name))
        this.#add("Filter", source, revision, { class: "unrequested event", reason: "the watch does not select that" });
      else if (opened !== null && revision < start)
        this.#add("Resumable", source, revision, {
          class: "early event",
          reason: `the watch starts at revision ${start}`,
          against: opened,
        });
      else if (revision <= initialRevision && initialRevision > 1) this.#replay.skip("watch", source, SHARED);
      else if (past !== undefined && revision <= past.delivered)
        this.#add("Ordered", source, revision, {
          class: "reordered event",
          reason: `the watch had passed revision ${past.delivered}`,
        });
      else if (history.isReleased(revision - 1)) this.#replay.cannotCompare("watch", this.session.member, revision);
      else this.#wrong("Reliable", row, key, `revision ${revision} made no such change`, history.writerOf(revision));
      return;
    }
    const earlier = (this.#deliveredBy[at - this.#begin] as number) - 1;
    if (earlier >= 0) {
      const against = history.eventIndex(earlier);
      const explanation = { class: "duplicate event", reason: "it had been delivered already", against } as const;
      // A request that deletes a key, puts it and deletes it again has two equal events, if the key existed.
      const { candidates } = this.#replay.gaps;
      const mayBeTwice = isDelete && candidates.recreated.has(key) && candidates.undone.has(key);
      this.#add(
        "Unique",
        source,
        revision,
        explanation,
        mayBeTwice ? isOrderCertain(this.#replay, revision) : BY_RECORDS,
      );
      return;
    }
    this.#deliveredBy[at - this.#begin] = row + 1;
    const change = this.#expected[at] as KeyChange;
    // A watcher may record the delete and the put of one key as a single event.
    const deletion = this.#expected[at - 1];
    const isRewrite = deletion?.key === key && deletion.modRevision === revision && at > this.#begin;
    if (isRewrite && events.recreatesKey(row)) this.#deliveredBy[at - 1 - this.#begin] = row + 1;
    else if (events.recreatesKey(row)) {
      this.#altered.add(revision);
      this.#wrong("IsCreate", row, key, "that revision did not delete the key first", change.writer);
    }
    this.#order(row, at);
    if (this.#matches[content] !== change) this.#contents(row, change);
    else if (events.contents.hasPrevious(content)) this.#uses.PrevKV++;
  }

  /**
   * A shortcut for most deliveries to many watchers. An event can break no rule if it is known to match the next
   * change, which begins a revision that no notification has covered. Returns false for any other, without an effect.
   */
  #takeAsNext(row: number, content: number): boolean {
    const at = this.#position + 1;
    const change = this.#matches[content];
    if (change === undefined || at >= this.#end || change !== this.#expected[at]) return false;
    const { contents } = this.#replay.history.events;
    const lastRevision = at === 0 ? 0 : (this.#expected[at - 1] as KeyChange).modRevision;
    if (change.modRevision <= Math.max(lastRevision, this.#progress?.revision ?? 0)) return false;
    if (contents.recreatesKey(content)) return false;
    if (contents.hasPrevious(content)) this.#uses.PrevKV++;
    this.#deliveredBy[at - this.#begin] = row + 1;
    this.#position = at;
    this.#row = row;
    return true;
  }

  /** The position of a change in `#expected`, or -1 if the session does not cover such a change. */
  #find(key: Key, revision: number, isDelete: boolean): number {
    const expected = this.#expected;
    const isNext =
      expected[this.#position + 1]?.modRevision === revision && expected[this.#position]?.modRevision !== revision;
    let at = isNext ? this.#position + 1 : partitionPoint(expected, ({ modRevision }) => modRevision < revision);
    const following = expected[this.#position + 1];
    if (following?.key === key && following.modRevision === revision && (following.version === 0) === isDelete)
      at = this.#position + 1;
    for (; at >= this.#begin && expected[at]?.modRevision === revision; at++)
      if (expected[at]?.key === key && (expected[at]?.version === 0) === isDelete) return at;
    return -1;
  }

  /**
   * A request may delete a key before and after it puts it, and a compaction keeps only the second delete. So the last
   * delete event of a key in a revision belongs to its last delete. `found` is the position of the first.
   */
  #deleteOf(row: number, found: number): number {
    const { events } = this.#replay.history;
    const { key, modRevision } = this.#expected[found] as KeyChange;
    let last = found;
    for (let at = found + 1; this.#expected[at]?.modRevision === modRevision; at++)
      if (this.#expected[at]?.key === key && this.#expected[at]?.version === 0) last = at;
    const isAlike = (other: number): boolean =>
      events.isDelete(other) &&
      events.revision.get(other) === modRevision &&
      events.key.get(other) === events.key.get(row);
    return last === found || this.session.events.findLast(isAlike) === row ? last : found;
  }

  #order(row: number, at: number): void {
    const { history } = this.#replay;
    const { events } = history;
    const source = history.eventIndex(row);
    const revision = events.revision.get(row);
    const against = history.eventIndex(this.#row);
    if (this.#progress !== null && revision <= this.#progress.revision) {
      const reason = `a progress notification had covered revision ${revision}`;
      this.#add("Bookmarkable", source, revision, {
        class: "premature progress notification",
        reason,
        against: this.#progress,
      });
    }
    if (at < this.#position) {
      // The log has another client's changes in the order in which the watchers, each with its own keys, showed them.
      const isOthers = this.#expected[at]?.writer === NO_WRITER && !this.#replay.unexplained.has(revision);
      if (isOthers && events.revision.get(this.#row) === revision) return;
      // An earlier epoch has settled the changes of a gap, but may have guessed their order.
      const isReleasedGap = revision <= history.initialRevision && history.isUnacknowledged(revision);
      if (isReleasedGap && events.revision.get(this.#row) === revision) {
        const text = `the order of the changes in revision ${revision} was a guess of an earlier epoch`;
        this.#replay.doubts.set("watch", { cause: "history-released", text });
        return;
      }
      const isProven =
        events.revision.get(this.#row) === revision ? isOrderCertain(this.#replay, revision) : BY_RECORDS;
      this.#add(
        "Ordered",
        source,
        revision,
        { class: "reordered event", reason: "a later change had been delivered", against },
        isProven,
      );
      return;
    }
    if (this.#row >= 0 && events.revision.get(this.#row) === revision && events.response(row) !== undefined) {
      this.#uses.Atomic++;
      const reason = `the rest of revision ${revision} came in another response`;
      if (events.response(this.#row) !== events.response(row))
        this.#add("Atomic", source, revision, { class: "split revision", reason, against });
    }
    this.#position = at;
    this.#row = row;
  }

  #contents(row: number, change: KeyChange): void {
    const { history } = this.#replay;
    const { key, modRevision, writer } = change;
    const got = history.stateDelivered(row);
    // An event of etcd's robustness reports has the version 1 if it says that it created its key, and neither field if
    // it says that it did not. One that says nothing has an UNRECORDED create revision.
    if (got.version === UNKNOWN && history.events.createRevision(row) === undefined && change.version === 1) {
      this.#wrong("IsCreate", row, key, "that revision created the key", writer);
      return;
    }
    if (!isSameState(change, got)) {
      const isRightValue = change.value === got.value && change.lease === (got.lease ?? change.lease);
      const rule =
        isRightValue && (got.version === 1 || change.version <= 1 || got.version === change.version)
          ? "IsCreate"
          : "Reliable";
      this.#wrong(rule, row, key, `its ${mismatchText(change, got)}`, writer, { shown: got });
      return;
    }
    this.#replay.matched("watch", history.eventIndex(row), change, modRevision);
    const previous = history.previousDelivered(row);
    const before = previous === undefined ? null : key.at(modRevision - 1);
    if (before !== null) this.#uses.PrevKV++;
    if (previous === undefined || isSameState(before, previous)) {
      // `matched` reports each delivery of a change that no request explains.
      if (writer !== NO_WRITER) this.#matches[history.events.content.get(row)] = change;
      return;
    }
    // etcd reads prev_kv when it sends the event, and omits it for a new key or if it has been compacted by then.
    const atNs = history.events.atNs.get(row);
    if (previous === null && change.version === 1 && !history.events.recreatesKey(row)) return;
    const tolerated = this.#replay.toleratedBy("watch");
    if (previous === null && this.#isCancelling && tolerated.applies) {
      const example = `watcher ${this.session.watcher} received no prev_kv for ${key.name} at revision ${modRevision}`;
      if (history.isNew(history.eventIndex(row)) && !this.#compactions.mayHaveReached(modRevision, atNs))
        tolerated.add("prev-kv-after-cancel", example);
      return;
    }
    if (previous === null && this.#compactions.mayHaveReached(modRevision, atNs)) {
      const isLoss = this.#replay.prover.isCertain(key, modRevision - 1, []) && !this.#replay.sharedKeys.has(key);
      if (isLoss)
        this.#replay.losses.push({ check: "watch", source: history.eventIndex(row), revision: modRevision, atNs });
      return;
    }
    const reason =
      before === null || previous === null
        ? `the store had ${stateText(key.name, before)} before`
        : `prev_kv's ${mismatchText(before, previous)}`;
    this.#wrong("PrevKV", row, key, reason, before?.writer, { at: modRevision - 1, shown: previous });
  }

  #notice(record: WatcherRecord): void {
    const { what, revision, atNs } = record;
    const { history } = this.#replay;
    if (what === "cancel-requested") this.#isCancelling = true;
    if (what === "unexpected")
      this.#add("Reliable", record, revision, {
        class: "malformed watch response",
        reason: "no correct store sends that",
      });
    if (what !== "progress") return;
    this.#uses.Bookmarkable++;
    // On equal timestamps, the order of a notification and an event is known only if responses are numbered.
    const isAfterEvent = this.#row >= 0 && (record.response !== undefined || atNs > history.events.atNs.get(this.#row));
    const [delivered, notified] = [
      isAfterEvent ? history.events.revision.get(this.#row) : 0,
      this.#progress?.revision ?? this.session.past?.delivered ?? 0,
    ];
    if (revision < Math.max(delivered, notified)) {
      const against = notified > delivered ? (this.#progress ?? -1) : history.eventIndex(this.#row);
      const reason = `revision ${Math.max(delivered, notified)} had been delivered`;
      this.#add("Bookmarkable", record, revision, { class: "stale progress notification", reason, against });
    } else this.#progress = record;
  }

  #missed(): void {
    const { history, sharedKeys } = this.#replay;
    const { opened, events, past, start } = this.session;
    // Going backwards, the event that passed over a missing change is the one that was seen last.
    let passedBy = -1;
    const isAtStart = (past?.delivered ?? 0) < start;
    const newGap = (): WatchGap => ({ from: isAtStart ? start : (past?.delivered as number), isAtStart, skipped: [] });
    let gap = newGap();
    // A report needs its whole gap. The reports keep their order, which decides the failure that a run is known by.
    const reports: ((resumedAt: number) => void)[] = [];
    for (let at = this.#end - 1; at >= this.#begin; at--) {
      const row = (this.#deliveredBy[at - this.#begin] as number) - 1;
      const change = this.#expected[at] as KeyChange;
      if (row >= 0) passedBy = row;
      if (row >= 0 && (gap.skipped.length > 0 || gap.hasWrongEvent)) {
        Object.assign(gap, { from: change.modRevision, isAtStart: false });
        gap = newGap();
      }
      if (row >= 0) continue;
      if (this.#altered.has(change.modRevision)) {
        gap.hasWrongEvent = true;
        continue;
      }
      const isOverwritten = change.key.lastChange(change.modRevision) !== change;
      if (isOverwritten && this.#mayBeCompactedAt(change.modRevision, passedBy)) continue;
      if (isOverwritten && passedBy >= 0 && history.events.revision.get(passedBy) === change.modRevision) {
        const reason = "the key existed, and its delete was not delivered";
        const put = passedBy;
        reports.push(() => this.#wrong("IsCreate", put, change.key, reason, change.writer));
        continue;
      }
      if (sharedKeys.has(change.key)) continue;
      const source =
        passedBy < 0 && (this.#progress?.revision ?? 0) >= change.modRevision
          ? (this.#progress as WatcherRecord)
          : history.eventIndex(passedBy < 0 ? (events.at(-1) as number) : passedBy);
      const passedTo = passedBy < 0 ? this.session.last : history.events.revision.get(passedBy);
      const own = { change, source, passedTo, isProven: isChangeCertain(this.#replay, change) };
      const ownGap = gap;
      gap.skipped.push(own);
      if (own.isProven) gap.firstProven = own;
      reports.push((resumedAt) =>
        this.#reportSkipped(own, ownGap, change.modRevision < resumedAt ? "Resumable" : "Reliable"),
      );
    }
    const isResumed = opened !== null && past?.start == null && passedBy >= 0;
    for (const report of reports) report(isResumed ? history.events.revision.get(passedBy) : 0);
  }

  #reportSkipped(own: SkippedChange, gap: WatchGap, rule: string): void {
    const { history, anomalies } = this.#replay;
    const { watcher, opened } = this.session;
    const { change, source, isProven } = own;
    const explain = (): Explanation => ({
      class: "missed event",
      // A notification that comes too early and an event that is skipped have different causes.
      shape: typeof source === "number" ? undefined : "progress notification",
      ...explainGap(history, gap, own),
      context: opened === null ? [] : [opened],
    });
    const missed = { watch: `watcher ${watcher} ${opened?.atNs}`, opensGap: own === gap.firstProven };
    anomalies.add({
      check: "watch",
      rule,
      source,
      key: change.key,
      revision: change.modRevision,
      isProven,
      missed,
      explain,
    });
  }

  /**
   * Whether a compaction to exactly `revision`, which keeps only each key's last change in it, may have come before the
   * session passed that revision. After a later compaction, the watch would have been cancelled.
   */
  #mayBeCompactedAt(revision: number, passedBy: number): boolean {
    const progress = this.session.notices.find(
      ({ record }) => record.what === "progress" && record.revision >= revision,
    );
    const eventNs = passedBy < 0 ? Number.POSITIVE_INFINITY : this.#replay.history.events.atNs.get(passedBy);
    return this.#compactions.mayHaveReached(revision, Math.min(eventNs, progress?.record.atNs ?? eventNs), revision);
  }

  /** Reports an event that differs from the log's state of its key. `shown` is the pair that differs, if any. */
  #wrong(
    rule: string,
    row: number,
    key: Key,
    reason: string,
    against: number | undefined,
    { at, shown = null }: { readonly at?: number; readonly shown?: KeyState | null } = {},
  ): void {
    const { history, sharedKeys, anomalies } = this.#replay;
    if (sharedKeys.has(key)) {
      this.#replay.skip("watch", history.eventIndex(row), SHARED);
      return;
    }
    const revision = at ?? history.events.revision.get(row);
    const isProven = provesEvent(this.#replay, row, key, revision, rule === "PrevKV", shown);
    const explain = (): Explanation => ({
      class: rule === "PrevKV" ? "wrong prev_kv" : "wrong event",
      reason,
      against,
    });
    const change = key.lastChange(revision);
    const isRightWrite = change?.modRevision === revision && change.value === history.stateDelivered(row).value;
    const source = history.eventIndex(row);
    const deviation = deviationOfState(change, shown);
    anomalies.add({ check: "watch", rule, source, key, revision, isProven, isRightWrite, deviation, explain });
  }

  /** By default, the rule compares only the watch's own records: its request, its events and its notifications. */
  #add(
    rule: string,
    source: AnomalySource,
    revision: number,
    explanation: Explanation,
    isProven: Proven = BY_RECORDS,
  ): void {
    const { anomalies, gaps } = this.#replay;
    const mayBeOutside = gaps.outside.exists && !this.#replay.history.isGap(revision);
    anomalies.add({ check: "watch", rule, source, revision, isProven, mayBeOutside, explain: () => explanation });
  }
}
