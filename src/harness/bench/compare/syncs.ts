/** The sync probe: whether a cluster syncs to disk before it acknowledges a put. */

import { Prng } from "../../../base/prng.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { compare, op } from "../../../client/txn.ts";
import { clientOf } from "../../cluster/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { formatPercent } from "../../model/format.ts";
import type { Evidence, Outcome } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { loadDurationMs } from "../../model/plan.ts";
import { qualifierOf, REMARK } from "../../model/qualifiers.ts";
import { offers } from "../../model/store-traits.ts";
import { hasDataOnDiskOf } from "../../run/launch/data-disk.ts";
import type { SyncProbe } from "./comparison.ts";
import { countsFlushes, flushedShare, flushesDone } from "./flushes.ts";
import { type Scrapes, syncedShare } from "./wal-syncs.ts";

const SCRAPE_TIMEOUT_MS = 5000;
const DURABILITY = "durability";

export const UNPROBED: SyncProbe = { flushed: null };

/**
 * Probes the cluster that was launched in `folder`. If its data is on that folder's disk and that disk counts flushes,
 * those decide, and otherwise the members' own counts do. The result is unknown if a put fails: the load that follows
 * reports errors with their rate.
 */
export async function syncsOf(
  cluster: Cluster,
  folder: string,
  plan: Plan,
  withinMs: number = loadDurationMs(plan),
): Promise<SyncProbe> {
  const [member] = cluster.members;
  if (member === undefined) return UNPROBED;
  const seesFlushes = hasDataOnDiskOf(folder, cluster, plan) && countsFlushes(folder);
  // A slow server gets fewer puts.
  const untilMs = performance.now() + withinMs;
  const client = clientOf([member.directClientEndpoint], {
    tls: cluster.tls,
    prng: new Prng(plan.seed),
    pinned: true,
    user: cluster.logins?.operator,
    timeoutMs: plan.clients.deadlineMs,
  });
  const put = writerOf(client.kv, plan);
  const isTimeUp = (): boolean => performance.now() > untilMs;
  const scrape = (): Promise<Scrapes> =>
    Promise.all(cluster.members.map(({ name }) => cluster.scrape(name, SCRAPE_TIMEOUT_MS)));
  try {
    const probe = seesFlushes
      ? flushedShare(put, () => flushesDone() ?? 0, isTimeUp)
      : syncedShare(put, scrape, isTimeUp);
    const flushed = await probe.catch(() => null);
    return { flushed, ...(flushed !== null && !seesFlushes && { isOwnCount: true }) };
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
export function unsynced({ flushed, isOwnCount }: SyncProbe): string | null {
  if (flushed === null || flushed === 1) return null;
  const lack = isOwnCount ? "its own metrics count no WAL sync" : "no disk was flushed";
  return `acknowledges puts before they are synced: with one put at a time, ${lack} for ${formatPercent(1 - flushed, 0)} of them`;
}

/** Says what is missing if no flush of a disk has shown that the build under test, `name`, syncs. */
export function durabilityEvidence({ flushed, isOwnCount }: SyncProbe, name: string): readonly Evidence[] {
  const warning = { subject: DURABILITY, kind: "warning" } as const;
  if (flushed === null) {
    const summary = `Durability was not verified: neither the disk's count of flushes nor a count of WAL syncs in its /metrics showed that ${name} syncs its writes`;
    return [{ ...warning, summary }];
  }
  const summary = `The disk counts no flushes, so only its own count of WAL syncs shows that ${name} syncs its writes`;
  return isOwnCount && flushed === 1 ? [{ ...warning, summary, ...REMARK }] : [];
}

/** The end of the headline of a pass. A build that does not sync is faster, so the verdict itself must say this. */
export function durabilityProviso({ notes }: Outcome): string {
  const isUnverified = notes.some((note) => note.subject === DURABILITY && !qualifierOf(note, "remark"));
  return isUnverified ? "; durability was not verified" : "";
}
