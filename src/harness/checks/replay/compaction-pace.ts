/**
 * Limits the compactions that a store or its other clients decide on. Without a limit, they would excuse a store that
 * keeps no history at all: one that serves no later page of a list, and no prev_kv.
 */

import { formatRoughDuration } from "../../model/format.ts";
import { BY_RECORDS } from "../gaps/proven.ts";
import type { Explanation } from "./anomaly.ts";
import type { Compactions } from "./compactions.ts";
import type { Loss, Replay } from "./replay.ts";

/** A compactor retains some history. A compaction to the newest revision is rare, like etcd's every five minutes. */
const RECENT_NS = 1e9;
export const APART_NS = 60e9;

/**
 * Reports history under a second old that was lost to two different compactions within a minute. Each loss is an error
 * or a cancellation that the store sent, or a missing prev_kv of a key that certainly existed.
 */
export function checkCompactionPace(replay: Replay, compactions: Compactions): void {
  for (const own of Map.groupBy(replay.losses, ({ check }) => check).values()) checkLosses(replay, compactions, own);
}

function checkLosses(replay: Replay, compactions: Compactions, losses: readonly Loss[]): void {
  const recent = losses
    .filter(({ revision, atNs }) => compactions.needsOwn(revision, atNs))
    .map((loss) => ({ ...loss, fromNs: replay.gaps.clock.earliestNs(loss.revision) }))
    .filter(({ fromNs, atNs }) => fromNs <= atNs && atNs - fromNs < RECENT_NS)
    .sort((a, b) => a.atNs - b.atNs);
  let [earlier] = recent;
  for (const loss of recent) {
    const { check, source, revision, fromNs, atNs } = loss;
    // One compaction explains both losses, unless this one's revision was written after the earlier loss.
    if (earlier === undefined || fromNs <= earlier.atNs) continue;
    const [against, apartNs] = [earlier.source, atNs - earlier.fromNs];
    earlier = loss;
    if (apartNs >= APART_NS) continue;
    const reason = `history under a second old would have been compacted twice within ${formatRoughDuration(apartNs)}, without a request`;
    const explain = (): Explanation => ({ class: "lost history", reason, against });
    const rule = check !== "watch" ? "Errors" : typeof source === "number" ? "PrevKV" : "Resumable";
    // Other clients can do that, but then the check has seen too little history to pass.
    if (compactions.isShared)
      replay.doubts.set(check, replay.doubts.get(check) ?? { cause: "other-clients", text: `${reason} of this run` });
    else replay.anomalies.add({ check, rule, source, revision, isProven: BY_RECORDS, explain });
  }
}
