/**
 * When a cluster compacts its history by itself, and up to where, as etcd does it. Pure: a schedule is asked once every `everyMs`,
 * whoever leads, so that each member knows what the newest revision was, and any of them can go on as the leader.
 */
import type { Revision } from "../../base/ids.ts";
import type { Retention } from "../model.ts";

export interface CompactionSchedule {
  /** Between two looks; the first comes so long after the start. */
  readonly everyMs: number;
  /** Up to which revision to compact now; null: nothing is due, or another member leads. */
  poll(newest: Revision, isLeader: boolean): Revision | null;
  /** That is compacted now, by whomever. After a failure the next look says it again. */
  compacted(revision: Revision): void;
}

const HOUR_MS = 3_600_000;
/** In the time that is kept, or in an hour of it. */
const POLLS_PER_PERIOD = 10;
/** Of a shorter time nobody would notice that it is kept longer. */
const RETENTION_MIN_MS = 100;
const REVISION_POLL_MS = 300_000;

/** `newest` is the revision at the start. */
export function scheduleOf(retention: Retention, newest: Revision): CompactionSchedule {
  return retention.kind === "time" ? new PeriodicSchedule(retention.ms, newest) : new RevisionSchedule(retention.count);
}

/** The first time when all that is to be kept is there, and then once an hour, or oftener where less is kept. */
class PeriodicSchedule implements CompactionSchedule {
  readonly everyMs: number;
  /** The newest revision at each look; the first of them is as old as what is kept. */
  readonly #seen: Revision[];
  readonly #seenMax: number;
  #compacted: Revision | null = null;
  /** Since the last compaction, or the start. */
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
