/** The sync probe: whether a cluster flushes its disk before it acknowledges a put. */

import { Prng } from "../../../base/prng.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { compare, op } from "../../../client/txn.ts";
import { clientOf } from "../../cluster/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Plan } from "../../model/plan.ts";
import { loadDurationMs } from "../../model/plan.ts";
import { offers } from "../../model/store-traits.ts";
import { hasDataOnDiskOf } from "../../run/launch/data-disk.ts";
import { countsFlushes, flushedShare, flushesDone } from "./flushes.ts";

/**
 * The share of sequential puts during which a disk was flushed, on the cluster that was launched in `folder`. Returns
 * null unless its data is on that folder's disk and that disk counts flushes. Also returns null if a put fails: the
 * load that follows reports errors with their rate.
 */
export async function syncsOf(
  cluster: Cluster,
  folder: string,
  plan: Plan,
  withinMs: number = loadDurationMs(plan),
): Promise<number | null> {
  const [member] = cluster.members;
  if (member === undefined || !hasDataOnDiskOf(folder, cluster, plan) || !countsFlushes(folder)) return null;
  // A slow server gets fewer puts.
  const untilMs = performance.now() + withinMs;
  const client = clientOf([member.directClientEndpoint], {
    tls: cluster.tls,
    prng: new Prng(plan.seed),
    pinned: true,
    user: cluster.logins?.operator,
    timeoutMs: plan.clients.deadlineMs,
  });
  try {
    return await flushedShare(
      writerOf(client.kv, plan),
      () => flushesDone() ?? 0,
      () => performance.now() > untilMs,
    ).catch(() => null);
  } finally {
    client.close();
  }
}

/** Returns a function that writes the probe's key once: with Put, or else with an update as kube-apiserver sends it. */
export function writerOf(
  kv: EtcdClient["kv"],
  { keys, target }: Pick<Plan, "keys" | "target">,
): () => Promise<unknown> {
  const key = new TextEncoder().encode(probeKey(keys.prefix));
  if (offers(target, ["etcd-api", "put.create", "put.overwrite"])) return () => kv.put({ key, value: key });
  let modRevision = 0;
  return async () => {
    const { succeeded, header } = await kv.txn({
      compare: [compare(key, { modRevision })],
      success: [op.put({ key, value: key })],
      failure: [op.range({ key })],
    });
    // Nothing was written, so the lack of a flush would prove nothing.
    if (!succeeded) throw new Error("the sync probe's comparison failed");
    modRevision = header?.revision ?? 0;
  };
}

/**
 * A key that sorts before or after every key of the load, whose watchers would otherwise get an unexpected event. It
 * keeps the prefix's leading slash, which a store for Kubernetes may require.
 */
function probeKey(prefix: string): string {
  const root = prefix.startsWith("/") && prefix !== "/" ? "/" : "";
  return `${root}${prefix.startsWith(`${root}!`) ? "~" : "!"}sync-probe`;
}

/** Describes the violation if a server acknowledged unsynced puts. Returns null if there is no sign of that. */
export function unsynced(flushed: number | null): string | null {
  if (flushed === null || flushed === 1) return null;
  const percent = Math.floor(flushed * 100);
  return `acknowledges puts before they are synced: with one put at a time, no disk was flushed for ${100 - percent} % of them`;
}
