/** Tells from a member's log how its Raft log was repaired, and whether the lack of a line means anything. */
import type { LogRepair } from "../model/log-repairs.ts";
import { GAP_LINE } from "../stored/epochs/log-trimmer.ts";
import { showsActivity } from "./timeline.ts";

/**
 * Each process logs this once, at the level and through the logger of its snapshots: etcd from 3.5 on, etcd-ts, and
 * etcd 3.4 with its default logger.
 */
const SERVER_STARTED = /"starting an etcd server"|"starting etcd-ts"| embed: snapshot count = /;
/** Likewise for truncations, which the Raft library logs. etcd-ts has both lines after 0.10.0, and neither before. */
const RAFT_STARTED = /\bnewRaft [0-9a-f]+ \[peers: /;
/** A member that is killed before it logs `snapshot-applied` may still start again from that snapshot. */
const SNAPSHOT_ARRIVES = /\breceiving database snapshot\b/;
const TRUNCATED = /\bfound conflict at index \d+ \[existing term: /;
const LOG_LIMITS = /"snapshot-count":(\d+).*"snapshot-catchup-entries":(\d+)/;

/** When a member compacts its log, and how many entries it keeps for a peer that is behind. */
export interface LogLimits {
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
}

export class RepairLog {
  readonly repairs: Set<LogRepair> = new Set();
  hasDefragmented = false;
  /** Those of each process, or null for one whose build does not log them. */
  readonly limits: (LogLimits | null)[] = [];
  readonly #processes: number;
  #raftStarts = 0;
  #hasGap = false;

  /** `processes` is how often the member was started. */
  constructor(processes: number) {
    this.#processes = processes;
  }

  add(line: string): void {
    if (showsActivity(line, "snapshot-applied") || SNAPSHOT_ARRIVES.test(line)) this.repairs.add("snapshot");
    else if (TRUNCATED.test(line)) this.repairs.add("truncation");
    else if (showsActivity(line, "defragment-started")) this.hasDefragmented = true;
    else if (RAFT_STARTED.test(line)) this.#raftStarts++;
    else if (SERVER_STARTED.test(line)) this.limits.push(limitsIn(line));
    else if (line.includes(GAP_LINE)) this.#hasGap = true;
  }

  /** Whether the log has no such repair, although every process of the member would have logged one. */
  rulesOut(repair: LogRepair): boolean {
    const starts = repair === "snapshot" ? this.limits.length : this.#raftStarts;
    return !this.repairs.has(repair) && !this.#hasGap && starts >= this.#processes;
  }
}

function limitsIn(line: string): LogLimits | null {
  const found = LOG_LIMITS.exec(line);
  return found && { snapshotCount: Number(found[1]), catchUpEntries: Number(found[2]) };
}
