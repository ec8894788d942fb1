/** Launches or connects to the cluster of the HTTP benchmark, and writes the one key that the benchmark reads. */
import { randomBytes } from "node:crypto";
import { Prng } from "../../../base/prng.ts";
import { clientOf } from "../../cluster/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { ExternalCluster } from "../../cluster/external-cluster.ts";
import type { RunEvent } from "../../model/events.ts";
import { isExternal } from "../../model/plan.ts";
import { RunError } from "../../run/error.ts";
import { guardQuota } from "../../run/external/quota-guard.ts";
import { withCluster } from "../../run/launch/with-cluster.ts";
import { withManagedCluster } from "../../run/managed-cluster.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import type { BenchTarget } from "../target.ts";

const SETUP_TIMEOUT_MS = 5000;

export interface OpenCluster {
  readonly cluster: Cluster;
  /** A key under a prefix of this benchmark's own. */
  readonly key: Buffer;
}

export interface OpenOptions {
  /** Where launched clusters keep their data. */
  readonly reportsDir: string;
  readonly valueBytes: number;
  /** The key goes below this prefix. Default: "faultline/". */
  readonly prefix?: string;
  /** Gets what is found in the logs of a launched cluster. */
  readonly onLogEvent?: (event: RunEvent) => void;
}

/** `withCluster` for a benchmark's target. An external one must allow the key, and have room for it. */
export function withOpenCluster<Result>(
  { plan, registry, access }: BenchTarget,
  { reportsDir, valueBytes, prefix = "faultline/", onLogEvent }: OpenOptions,
  { progress, interruption, environment }: SeriesContext,
  body: (open: OpenCluster) => Promise<Result>,
): Promise<Result> {
  const keyPrefix = `${prefix}http-${randomBytes(6).toString("hex")}/`;
  const key = Buffer.from(`${keyPrefix}key`);
  const log = (text: string): void => progress.log(text);
  const launch = { plan, registry, reportsDir, keep: false, environment, log, interruption, injectsFaults: false };
  if (!isExternal(plan.target))
    return withManagedCluster({ ...launch, onLogEvent }, ({ cluster }) => body({ cluster, key }));
  const { endpoints } = plan.target;
  const via = { access: { ...access, disposable: false }, keyPrefix, log };
  return withCluster({ plan, via, folder: reportsDir }, interruption, async ({ cluster }) => {
    const denial = cluster instanceof ExternalCluster ? await cluster.rights.whyNotKeys("readwrite") : null;
    if (denial !== null) throw new RunError(`${denial}; pass another --user or --prefix`, "environment");
    const bytes = key.length + valueBytes;
    const demand = { largestBytes: bytes, totalBytes: bytes, isSingleWrite: true };
    const guard = await guardQuota(endpoints, access, { demand, log, onFull: log });
    await guard.stop();
    log(`the benchmark's key has the prefix ${keyPrefix}`);
    return await body({ cluster, key });
  });
}

/**
 * Writes the key, and waits until every member has applied the write, so that a serializable read must find it too.
 * Rejects with `RunError`.
 */
export async function writeKey({ cluster, key }: OpenCluster, value: Buffer): Promise<void> {
  for (const [index, { name, directClientEndpoint: endpoint }] of cluster.members.entries()) {
    const client = clientOf([endpoint], {
      tls: cluster.tls,
      prng: new Prng(index),
      timeoutMs: SETUP_TIMEOUT_MS,
      user: cluster.logins?.operator,
    });
    try {
      if (index === 0) await client.kv.put({ key, value });
      await client.kv.range({ key });
    } catch (error) {
      throw new RunError(`cannot write and read ${key} through ${name}: ${(error as Error).message}`, "environment");
    } finally {
      client.close();
    }
  }
}
