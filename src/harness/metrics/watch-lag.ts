/**
 * Replays a history to find the oldest acknowledged put that each of the plan's watchers lacked at any time. Unlike the
 * latencies of deliveries, this also shows the events that never arrive.
 *
 * These watchers reopen every watch that ends, so they keep waiting while their member is down. A watcher stops waiting
 * for the revisions that its next watch skips, as after a compaction, and for all that preceded a restore.
 */
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { RunEvent } from "../model/events.ts";
import type { WatcherRecord, WatchSelection } from "../model/history.ts";
import { type AcknowledgedPut, Backlog } from "./backlog.ts";
import { isWithin, type Span } from "./intervals.ts";
import type { RunTallies } from "./run-tallies.ts";

interface WatchedSegment {
  readonly watchEvents: WatchEvents;
  readonly watchers?: readonly WatcherRecord[] | undefined;
  readonly events: readonly RunEvent[];
  readonly untilNs: number;
}

interface KeyedPut extends AcknowledgedPut {
  readonly key: string;
}

/** The watchers of one range of keys share a backlog. */
interface WatchedRange extends Pick<WatchSelection, "from" | "to"> {
  readonly backlog: Backlog;
  readonly watchers: WatcherState[];
}

interface WatcherState {
  readonly backlog: Backlog;
  member: string;
  /** When it came to that member. */
  attachedNs: number;
  /** It does not fall when a new watch replays events, since the watcher has had those. */
  seenRevision: number;
  /** The timeline has the watcher's lag up to this time. */
  countedNs: number;
  /** The `opened` records that have not been replayed, oldest first. */
  readonly openings: WatcherRecord[];
}

export class WatchLag {
  readonly #tallies: RunTallies;
  readonly #watcherCount: number;
  readonly #phases: ReadonlySet<string>;
  readonly #watchers = new Map<number, WatcherState>();
  readonly #ranges = new Map<string, WatchedRange>();
  /** The puts that the replay has not reached. */
  #pending: KeyedPut[] = [];
  #restores = 0;

  constructor(tallies: RunTallies) {
    const { phases, watcherCount = 0 } = tallies.settings;
    this.#tallies = tallies;
    this.#watcherCount = watcherCount;
    this.#phases = new Set(phases.filter(({ loop }) => loop.kind === "open").map(({ name }) => name));
  }

  /** Takes the puts of open loops ahead of `replay`, because a put may be in a later segment than its event. */
  addPuts(operations: Operations): void {
    if (this.#watcherCount === 0) return;
    const { keys, phases } = operations.texts;
    for (let row = 0; row < operations.length; row++) {
      if (!operations.isOk(row) || operations.isGet(row) || operations.isDelete(row)) continue;
      if (!this.#phases.has(phases.text(operations.phase.get(row)))) continue;
      this.#pending.push({
        key: keys.text(operations.key.get(row)),
        revision: operations.revision.get(row),
        acknowledgedNs: operations.endNs.get(row),
      });
    }
  }

  /** Adds the lag up to the end of the segment to the timeline, which must cover it. */
  replay({ watchEvents, watchers = [], events, untilNs }: WatchedSegment): void {
    if (this.#watcherCount === 0) return;
    for (const record of watchers) this.#addOpening(record);
    const restores = events.filter((event) => event.kind === "cluster-restored").filter(({ atNs }) => atNs <= untilNs);
    let startNs = -Infinity;
    for (const { atNs, revision } of restores.slice(this.#restores)) {
      this.#fillBacklogs(atNs);
      this.#deliver(watchEvents, { startNs, endNs: atNs });
      this.#settle(atNs);
      // The restored cluster may use the same revisions again.
      for (const { backlog } of this.#ranges.values()) backlog.release(Infinity, atNs);
      for (const watcher of this.#watchers.values()) watcher.seenRevision = revision;
      startNs = atNs;
    }
    this.#restores = restores.length;
    this.#fillBacklogs(untilNs);
    this.#deliver(watchEvents, { startNs, endNs: Infinity });
    this.#settle(untilNs);
  }

  /** A workload's own watches are left out: they start in the past, filter events and end on purpose. */
  #addOpening(record: WatcherRecord): void {
    if (record.what !== "opened" || record.watcher >= this.#watcherCount) return;
    getOrAdd(this.#watchers, record.watcher, () => this.#newWatcher(record)).openings.push(record);
  }

  #newWatcher({ selects, member, atNs }: WatcherRecord): WatcherState {
    const { from = "", to = null } = selects ?? {};
    const newRange = (): WatchedRange => ({ from, to, backlog: new Backlog(), watchers: [] });
    const { backlog, watchers } = getOrAdd(this.#ranges, JSON.stringify([from, to]), newRange);
    const watcher = { backlog, member, attachedNs: atNs, seenRevision: 0, countedNs: atNs, openings: [] };
    watchers.push(watcher);
    return watcher;
  }

  /** Sorts the keys, since testing every put against thousands of ranges would take minutes. */
  #fillBacklogs(untilNs: number): void {
    const due = this.#pending.filter(({ acknowledgedNs }) => acknowledgedNs <= untilNs);
    this.#pending = this.#pending.filter(({ acknowledgedNs }) => acknowledgedNs > untilNs);
    const byKey = Map.groupBy(due, ({ key }) => key);
    const keys = [...byKey.keys()].sort();
    for (const { from, to, backlog } of this.#ranges.values()) {
      const first = partitionPoint(keys, (key) => key < from);
      const end = partitionPoint(keys, (key) => to === null || key < to);
      backlog.add(keys.slice(first, end).flatMap((key) => byKey.get(key) ?? []));
    }
  }

  #deliver(events: WatchEvents, span: Span): void {
    for (let row = 0; row < events.length; row++) {
      const watcher = this.#watchers.get(events.watcher.get(row));
      const atNs = events.atNs.get(row);
      if (watcher === undefined || !isWithin(atNs, span)) continue;
      this.#advance(watcher, atNs);
      watcher.seenRevision = Math.max(watcher.seenRevision, events.revision.get(row));
    }
  }

  /** Counts the time since each watcher's last event, and frees the puts that all have. */
  #settle(untilNs: number): void {
    for (const { backlog, watchers } of this.#ranges.values()) {
      for (const watcher of watchers) this.#advance(watcher, untilNs);
      const seenByAll = watchers.reduce((lowest, { seenRevision }) => Math.min(lowest, seenRevision), Infinity);
      backlog.release(seenByAll, untilNs);
    }
  }

  #advance(watcher: WatcherState, untilNs: number): void {
    while ((watcher.openings[0]?.atNs ?? Infinity) <= untilNs) {
      const { atNs, member, revision } = watcher.openings.shift() as WatcherRecord;
      this.#count(watcher, atNs);
      if (watcher.member !== member) watcher.attachedNs = atNs;
      watcher.member = member;
      watcher.seenRevision = Math.max(watcher.seenRevision, revision - 1);
    }
    this.#count(watcher, untilNs);
  }

  #count(watcher: WatcherState, endNs: number): void {
    const { backlog, member, seenRevision, countedNs } = watcher;
    if (endNs <= countedNs) return;
    const acknowledgedNs = backlog.oldestAfter(seenRevision);
    const { timeline, watcherWaits, memberWatches } = this.#tallies;
    const wait = { startNs: countedNs, endNs };
    timeline.addWait(member, wait, acknowledgedNs);
    watcherWaits.add(member, acknowledgedNs, endNs, watcher.attachedNs);
    memberWatches.addWait(member, wait, Math.max(acknowledgedNs, watcher.attachedNs));
    watcher.countedNs = endNs;
  }
}
