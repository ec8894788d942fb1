/**
 * When and up to which revision to auto-compact, as in etcd. Pure: every member polls its schedule each `everyMs`,
 * leader or not, so that any of them has the revision history needed to take over.
 */
import type { Revision } from "../../base/ids.ts";
import type { Retention } from "../model.ts";

export interface CompactionSchedule {
  /** The interval between polls, and the delay before the first. */
  readonly everyMs: number;
  /** Returns the revision to compact to now, or null if nothing is due or this member is not the leader. */
  poll(newest: Revision, isLeader: boolean): Revision | null;
  /** Records a successful compaction. Without this call, the next poll returns a revision again. */
  compacted(revision: Revision): void;
}

const HOUR_MS = 3_600_000;
/** Polls per retention period, or per hour if the retention is longer. */
const POLLS_PER_PERIOD = 10;
/** Minimum retention period. Shorter ones are raised to it, a difference too small to notice. */
const RETENTION_MIN_MS = 100;
const REVISION_POLL_MS = 300_000;

/** Creates the schedule for a retention setting. `newest` is the current revision. */
export function scheduleOf(retention: Retention, newest: Revision): CompactionSchedule {
  return retention.kind === "time" ? new PeriodicSchedule(retention.ms, newest) : new RevisionSchedule(retention.count);
}

/** Compacts first after one full retention period, then once per period or per hour, whichever is shorter. */
class PeriodicSchedule implements CompactionSchedule {
  readonly everyMs: number;
  /** The current revision at each poll, oldest first. The first is one retention period old. */
  readonly #seen: Revision[];
  readonly #seenMax: number;
  #compacted: Revision | null = null;
  /** Polls since the last compaction, or since the start. */
  #polls = 0;
  #pollsRequired: number;

  constructor(ms: number, newest: Revision) {
    const retentionMs = Math.max(ms, RETENTION_MIN_MS);
    const polls = retentionMs <= HOUR_MS ? POLLS_PER_PERIOD : (retentionMs * POLLS_PER_PERIOD) / HOUR_MS;
    this.everyMs = Math.min(retentionMs, HOUR_MS) / POLLS_PER_PERIOD;
    this.#pollsRequired = Math.ceil(polls);
    this.#seenMax = Math.floor(polls) + 1;
    this.#seen = [newest];
  }

  poll(newest: Revision, isLeader: boolean): Revision | null {
    const due = this.#seen[0] as Revision;
    this.#seen.push(newest);
    if (this.#seen.length > this.#seenMax) this.#seen.shift();
    this.#polls++;
    return isLeader && this.#polls >= this.#pollsRequired && due !== this.#compacted ? due : null;
  }

  compacted(revision: Revision): void {
    this.#compacted = revision;
    this.#polls = 0;
    this.#pollsRequired = POLLS_PER_PERIOD;
  }
}

class RevisionSchedule implements CompactionSchedule {
  readonly everyMs = REVISION_POLL_MS;
  readonly #kept: number;
  #compacted: Revision | null = null;

  constructor(kept: number) {
    this.#kept = kept;
  }

  poll(newest: Revision, isLeader: boolean): Revision | null {
    const due = (newest - this.#kept) as Revision;
    return isLeader && due > 0 && due !== this.#compacted ? due : null;
  }

  compacted(revision: Revision): void {
    this.#compacted = revision;
  }
}
