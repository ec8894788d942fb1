/** Launches or connects to the cluster of the HTTP benchmark, and writes the one key that the benchmark reads. */
import { randomBytes } from "node:crypto";
import { Prng } from "../../../base/prng.ts";
import { clientOf } from "../../cluster/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { connectEndpoints } from "../../cluster/external-cluster.ts";
import { isExternal } from "../../model/plan.ts";
import { RunError } from "../../run/error.ts";
import { ManagedCluster } from "../../run/managed-cluster.ts";
import type { SeriesContext } from "../../run/series.ts";
import type { BenchTarget } from "../target.ts";

const SETUP_TIMEOUT_MS = 5000;

export interface OpenCluster {
  readonly cluster: Cluster;
  /** A key under a prefix of this benchmark's own. */
  readonly key: Buffer;
  /** Stops a launched cluster, or deletes the prefix from an external one. */
  close(): Promise<void>;
}

/** Rejects with `RunError`, leaving nothing running. A launched cluster keeps its data under `reportsDir`. */
export async function openCluster(
  { plan, registry, access }: BenchTarget,
  reportsDir: string,
  { progress, interruption, environment }: SeriesContext,
): Promise<OpenCluster> {
  const keyPrefix = `faultline/http-${randomBytes(6).toString("hex")}/`;
  const key = Buffer.from(`${keyPrefix}key`);
  const log = (text: string): void => progress.log(text);
  try {
    if (isExternal(plan.target)) {
      const { endpoints } = plan.target;
      const cluster = await connectEndpoints({ endpoints, ...access, keyPrefix, prng: new Prng(plan.seed), log });
      log(`the benchmark's key has the prefix ${keyPrefix}`);
      return { cluster, key, close: () => cluster.stop() };
    }
    const { signal } = interruption;
    const managed = await ManagedCluster.launch({ plan, registry, reportsDir, keep: false, environment, log, signal });
    return { cluster: managed.cluster, key, close: () => managed.stop() };
  } catch (error) {
    if (interruption.by !== null) throw new RunError("interrupted before the load started", interruption.by);
    throw error;
  }
}

/**
 * Writes the key, and waits until every member has applied the write, so that a serializable read must find it too.
 * Rejects with `RunError`.
 */
export async function writeKey({ cluster, key }: OpenCluster, value: Buffer, { access }: BenchTarget): Promise<void> {
  for (const [index, { name, directClientEndpoint: endpoint }] of cluster.members.entries()) {
    const client = clientOf([endpoint], {
      tls: access.tls,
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
