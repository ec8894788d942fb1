/** Advances the Raft log while a member is away, so that it can catch up only by snapshot. */

import { initialMemberNames, type LaunchedCluster } from "../../cluster/cluster.ts";
import { noOpTxn } from "../../cluster/probe.ts";
import { CATCHUP_ENTRIES_FLAG } from "../../targets/command-line.ts";
import type { FaultContext } from "../fault.ts";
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
const WRITERS = 64;
const WRITE_TIMEOUT_MS = 5000;

/** The number of entries after which the members have compacted the first of them. */
export function entriesToFallBehind({ builds }: LaunchedCluster): number {
  const kept = builds.initial.capabilities.includes("catch-up-entries") ? SNAPSHOT_COUNT : KEPT_ENTRIES;
  return kept + 2 * SNAPSHOT_COUNT;
}

/** Leaves the members that a fault has cut off behind the others' logs. Rejects if those do not take the entries. */
export async function leaveBehind(members: readonly string[], context: FaultContext): Promise<void> {
  const { cluster, metric } = context;
  const others = initialMemberNames(cluster).filter((name) => !members.includes(name));
  if (others.length <= members.length) throw new Error("the unaffected members have no quorum to append entries");
  const [behind, untilMs] = [
    entriesToFallBehind(cluster) + BUFFERED_ENTRIES,
    performance.now() + FALL_BEHIND_TIMEOUT_MS,
  ];
  const value = await appendEntries(new Operator(context), others, behind, untilMs, context);
  metric({ name: "entries behind", value, unit: "count" });
}

/**
 * Appends transactions that change nothing, so that the checks still know every revision. Resolves with their number.
 * Rejects if `performance.now()` passes `untilMs` first.
 */
export async function appendEntries(
  operator: Operator,
  members: readonly string[],
  behind: number,
  untilMs: number,
  { interrupted }: FaultContext,
): Promise<number> {
  let written = 0;
  let reason = "";
  const write = async (_: unknown, writer: number): Promise<void> => {
    const { kv } = operator.at(members[writer % members.length] ?? "");
    while (written < behind && !interrupted.aborted) {
      if (performance.now() > untilMs) throw new Error(`the other members appended only ${written} entries: ${reason}`);
      await kv.txn(noOpTxn(0), { timeoutMs: WRITE_TIMEOUT_MS }).then(
        () => written++,
        (error: Error) => (reason = error.message),
      );
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  return written;
}
