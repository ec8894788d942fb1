/** What a run does for an external cluster around its load: it tries the user's rights, and guards the quota. */

import { HASHES } from "../../checks/hashes.ts";
import type { ExternalCluster } from "../../cluster/external-cluster.ts";
import { expiryOf, whyHandshakeFails } from "../../host/handshake.ts";
import { Keys } from "../../load/keys.ts";
import { BATCH_MAX_BYTES } from "../../load/preload-batch.ts";
import { isBatched, maxValueBytes, meanValueBytes } from "../../model/data-set.ts";
import { EnvironmentError } from "../../model/exit.ts";
import type { Plan } from "../../model/plan.ts";
import { hasAnyOperation } from "../../plan/checks.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Journal } from "../journal.ts";
import type { Access } from "../launch/launch.ts";
import type { LoadedPlan } from "../plan-file.ts";
import type { Demand } from "./headroom.ts";
import { guardQuota, type QuotaGuard } from "./quota-guard.ts";
import { writtenBytesOf } from "./written-bytes.ts";

export interface LoadLimits {
  /**
   * The most requests per second outside the phases, whose rates the plan sets. The members' status is then polled
   * less often too. Default: no limit.
   */
  readonly maxRate?: number | undefined;
  /** What the command may write in all, in bytes, if this run is one of several on a cluster. Default: this run's. */
  readonly seriesBytes?: number | undefined;
}

export interface Precautions {
  /** The plan's own key prefix. All keys stay under it. */
  readonly rootPrefix: string;
  /** Null for a load that only reads. The caller must stop it, even if the load fails. */
  readonly guard: QuotaGuard | null;
  /**
   * Call it after the load. It records a revoked permission or an expired certificate, which is not the store's fault.
   */
  finish(): Promise<void>;
}

/**
 * Records the checks for which the user lacks a right, and starts to guard the quota. Rejects with `EnvironmentError`
 * if the user may not send the load, or if the cluster may have no room for it.
 */
export async function takePrecautions(
  loaded: LoadedPlan & LoadLimits,
  cluster: ExternalCluster,
  access: Access,
  journal: Journal,
): Promise<Precautions> {
  const { plan, hasDefaultChecks = false } = loaded;
  const rootPrefix = plan.keys.prefix;
  const needed = mayWrite(loaded) ? "readwrite" : "read";
  const denial = await cluster.rights.whyNotKeys(needed);
  if (denial !== null)
    throw new EnvironmentError(
      `${denial}; pass a --user with ${needed} permission on the prefix ${rootPrefix}, or choose another with --set keys.prefix=PREFIX`,
    );
  const reason = plan.checks.includes(HASHES.name) ? await cluster.rights.whyNotHashes() : null;
  if (reason !== null)
    journal.record({ atNs: 0, kind: "check-denied", check: HASHES.name, reason, isDefault: hasDefaultChecks });
  const endpoints = cluster.members.map(({ directClientEndpoint }) => directClientEndpoint);
  const options = {
    demand: { ...demandOf(plan, cluster.keyPrefix), totalBytes: loaded.seriesBytes ?? writtenBytesOf(loaded) },
    isSparing: loaded.maxRate !== undefined,
    log: (text: string) => journal.note(text),
    onFull: (why: string) => journal.endEarly("quota", why),
  };
  const guard = needed === "read" ? null : await guardQuota(endpoints, access, options);
  const finish = async (): Promise<void> => {
    await guard?.stop();
    const lockout = expiryOf(access.tls) === null ? null : await whyHandshakeFails(endpoints[0] as string, access.tls);
    if (lockout !== null) journal.record({ atNs: journal.nowNs(), kind: "harness-broke", reason: lockout });
    // With faults, a lost permission may be a bug of the store, so it is not excused.
    const lost = plan.faults.length > 0 ? null : await cluster.rights.whyNotKeys(needed);
    if (lost !== null)
      journal.record({ atNs: journal.nowNs(), kind: "harness-broke", reason: `a right was lost in the run: ${lost}` });
  };
  return { rootPrefix, guard, finish };
}

function mayWrite({ plan, registry }: LoadedPlan): boolean {
  return (
    plan.keys.preload === true ||
    hasAnyOperation(plan, ({ request }) => request !== "get") ||
    registry.workloads.some((kind) => settingsOf(plan, kind) !== null)
  );
}

function demandOf({ keys, clients }: Plan, prefix: string): Omit<Demand, "totalBytes"> {
  const { count, keyBytes } = new Keys({ ...keys, prefix });
  return {
    largestBytes: Math.max(keyBytes + maxValueBytes(keys), isBatched(keys) ? BATCH_MAX_BYTES : 0),
    threads: clients.workers,
    keys: { count, keyBytes },
    preloadBytes: keys.preload === true ? Math.round(count * (keyBytes + meanValueBytes(keys))) : 0,
  };
}
