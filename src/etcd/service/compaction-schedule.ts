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
  look(newest: Revision, isLeader: boolean): Revision | null;
  /** That is compacted now, by whomever. After a failure the next look says it again. */
  compacted(revision: Revision): void;
}

const HOUR_MS = 3_600_000;
/** In the time that is kept, or in an hour of it. */
const LOOKS = 10;
/** Of a shorter time nobody would notice that it is kept longer. */
const KEPT_MIN_MS = 100;
const REVISIONS_LOOK_MS = 300_000;

/** `newest` is the revision at the start. */
export function scheduleOf(retention: Retention, newest: Revision): CompactionSchedule {
  return retention.kind === "time" ? new ByTime(retention.ms, newest) : new ByRevisions(retention.count);
}

/** The first time when all that is to be kept is there, and then once an hour, or oftener where less is kept. */
class ByTime implements CompactionSchedule {
  readonly everyMs: number;
  /** The newest revision at each look; the first of them is as old as what is kept. */
  readonly #seen: Revision[];
  readonly #seenMax: number;
  #compacted: Revision | null = null;
  /** Since the last compaction, or the start. */
  #looks = 0;
  #looksWanted: number;

  constructor(ms: number, newest: Revision) {
    const keptMs = Math.max(ms, KEPT_MIN_MS);
    const looks = keptMs <= HOUR_MS ? LOOKS : (keptMs * LOOKS) / HOUR_MS;
    this.everyMs = Math.min(keptMs, HOUR_MS) / LOOKS;
    this.#looksWanted = Math.ceil(looks);
    this.#seenMax = Math.floor(looks) + 1;
    this.#seen = [newest];
  }

  look(newest: Revision, isLeader: boolean): Revision | null {
    const due = this.#seen[0] as Revision;
    this.#seen.push(newest);
    if (this.#seen.length > this.#seenMax) this.#seen.shift();
    this.#looks++;
    return isLeader && this.#looks >= this.#looksWanted && due !== this.#compacted ? due : null;
  }

  compacted(revision: Revision): void {
    this.#compacted = revision;
    this.#looks = 0;
    this.#looksWanted = LOOKS;
  }
}

class ByRevisions implements CompactionSchedule {
  readonly everyMs = REVISIONS_LOOK_MS;
  readonly #kept: number;
  #compacted: Revision | null = null;

  constructor(kept: number) {
    this.#kept = kept;
  }

  look(newest: Revision, isLeader: boolean): Revision | null {
    const due = (newest - this.#kept) as Revision;
    return isLeader && due > 0 && due !== this.#compacted ? due : null;
  }

  compacted(revision: Revision): void {
    this.#compacted = revision;
  }
}
