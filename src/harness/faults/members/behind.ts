/** Advances the Raft log while a member is away, so that it can catch up only by snapshot. */

import { type LaunchedCluster, lastingMemberNames } from "../../cluster/cluster.ts";
import { noOpTxn } from "../../cluster/probe.ts";
import { RECEIVING_SNAPSHOT, SENDING_SNAPSHOT } from "../../model/activities.ts";
import type { Activity } from "../../plan/ranges.ts";
import { CATCHUP_ENTRIES_FLAG } from "../../targets/command-line.ts";
import type { FaultContext } from "../fault.ts";
import { requireQuorum, throwIfGivenUp } from "./lost.ts";
import { Operator } from "./operator.ts";
import type { FlagNumbers } from "./requirements.ts";

/** Members compact their Raft logs after this many entries, and keep as many for slow followers. */
const SNAPSHOT_COUNT = 300;
/** The number of log entries that a member keeps for slow followers, in builds without `--snapshot-catchup-entries`. */
const KEPT_ENTRIES = 5000;
/** The flags with which `entriesToFallBehind` holds. */
export const SHORT_LOG_FLAGS: FlagNumbers = {
  "--snapshot-count": SNAPSHOT_COUNT,
  [CATCHUP_ENTRIES_FLAG]: SNAPSHOT_COUNT,
};
export const FALL_BEHIND_TIMEOUT_MS = 90_000;
/** The entries that may wait in the connections of a member that is paused, and reach it afterwards. */
const BUFFERED_ENTRIES = 1500;
/**
 * After this long without an entry, the fault itself is taken to deny the quorum, as it does while a member is being
 * added. Holding it on would keep that member from starting, which would look like the store's failure.
 */
const STALL_MS = 15_000;
const WRITERS = 64;
const WRITE_TIMEOUT_MS = 5000;

/** The two ends of the snapshot transfer that follows a fault with these `settings`. */
export function snapshotActivities(fault: Pick<Activity, "settings" | "until">): readonly Activity[] {
  const transfer = { ...fault, usesLinks: true, isOncePerLeader: true } as const;
  return [
    { ...transfer, name: SENDING_SNAPSHOT, shownBy: "snapshot-sent" },
    { ...transfer, name: RECEIVING_SNAPSHOT, shownBy: "snapshot-received", changesDirectory: true },
  ];
}

/** The number of entries after which the members have compacted the first of them. */
export function entriesToFallBehind({ builds }: LaunchedCluster): number {
  const kept = builds.initial.capabilities.includes("catch-up-entries") ? SNAPSHOT_COUNT : KEPT_ENTRIES;
  return kept + 2 * SNAPSHOT_COUNT;
}

/** Leaves the members that a fault has cut off behind the others' logs. Rejects if those do not take the entries. */
export async function leaveBehind(members: readonly string[], context: FaultContext): Promise<void> {
  const { cluster, metric } = context;
  const others = lastingMemberNames(cluster).filter((name) => !members.includes(name));
  if (others.length <= members.length) throw new Error("the unaffected members have no quorum to append entries");
  const behind = entriesToFallBehind(cluster) + BUFFERED_ENTRIES;
  const limits = { untilMs: performance.now() + FALL_BEHIND_TIMEOUT_MS, stallMs: STALL_MS };
  const value = await appendEntries(new Operator(context), others, behind, limits, context);
  metric({ name: "entries behind", value, unit: "count" });
}

/**
 * Appends transactions that change nothing, so that the checks still know every revision, through those of `members`
 * that serve. Resolves with their number. Rejects if `performance.now()` passes `untilMs` first, if none succeeds for
 * `stallMs`, or if a crash leaves them no quorum.
 */
export async function appendEntries(
  operator: Operator,
  members: readonly string[],
  behind: number,
  { untilMs, stallMs = Infinity }: { readonly untilMs: number; readonly stallMs?: number },
  context: FaultContext,
): Promise<number> {
  const { cluster, interrupted } = context;
  const away = lastingMemberNames(cluster).filter((name) => !members.includes(name));
  requireQuorum(cluster, away);
  const rotation = operator.rotation("quorum", () => members);
  let written = 0;
  let lastMs = performance.now();
  let reason = "the time ran out";
  let serving = await rotation.serving();
  const write = async (_: unknown, writer: number): Promise<void> => {
    while (written < behind && !interrupted.aborted) {
      if (performance.now() > Math.min(untilMs, lastMs + stallMs))
        throw new Error(`the other members appended only ${written} entries: ${reason}`);
      const { kv } = operator.at(serving[writer % serving.length] ?? "");
      try {
        await kv.txn(noOpTxn(0), { timeoutMs: WRITE_TIMEOUT_MS });
        written++;
        lastMs = performance.now();
      } catch (error) {
        reason = (error as Error).message;
        requireQuorum(cluster, away);
        serving = await rotation.serving();
      }
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  throwIfGivenUp(context);
  return written;
}
