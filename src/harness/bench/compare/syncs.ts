/** The sync probe: whether a cluster flushes its disk before it acknowledges a put. */

import { Prng } from "../../../base/prng.ts";
import { clientOf } from "../../cluster/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Plan } from "../../model/plan.ts";
import { loadDurationMs } from "../../model/plan.ts";
import { hasDataOnDiskOf } from "../../run/launch/data-disk.ts";
import { countsFlushes, flushedShare, flushesDone } from "./flushes.ts";

/**
 * The share of sequential puts during which a disk was flushed, on the cluster that was launched in `folder`. Returns
 * null unless its data is on that folder's disk and that disk counts flushes. Also returns null if a put fails: the
 * load that follows reports errors with their rate.
 */
export async function syncsOf(cluster: Cluster, folder: string, plan: Plan): Promise<number | null> {
  const [member] = cluster.members;
  if (member === undefined || !hasDataOnDiskOf(folder, cluster, plan) || !countsFlushes(folder)) return null;
  // A slow server gets fewer puts: the probe takes no longer than the load.
  const untilMs = performance.now() + loadDurationMs(plan);
  const key = new TextEncoder().encode(probeKey(plan.keys.prefix));
  const client = clientOf([member.directClientEndpoint], {
    prng: new Prng(plan.seed),
    pinned: true,
    user: cluster.logins?.operator,
    timeoutMs: plan.clients.deadlineMs,
  });
  try {
    return await flushedShare(
      () => client.kv.put({ key, value: key }),
      () => flushesDone() ?? 0,
      () => performance.now() > untilMs,
    ).catch(() => null);
  } finally {
    client.close();
  }
}

/** A key that sorts before or after every key of the load, whose watchers would otherwise get an unexpected event. */
function probeKey(prefix: string): string {
  return prefix.startsWith("!") ? "~sync-probe" : "!sync-probe";
}

/** Describes the violation if a server acknowledged unsynced puts. Returns null if there is no sign of that. */
export function unsynced(flushed: number | null): string | null {
  if (flushed === null || flushed === 1) return null;
  const percent = Math.floor(flushed * 100);
  return `acknowledges puts before they are synced: with one put at a time, no disk was flushed for ${100 - percent} % of them`;
}
