/** Tests the fault `quota` on a real member: a client fills the store, and healing recovers it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { memberFlags } from "../../../../src/harness/run/launch/extra-targets.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import type { MemberFlags } from "../../../../src/harness/targets/target.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { clientOf, LONG_TIMEOUT, temporaryDirectory } from "../../cluster/support.ts";
import { begin } from "../support.ts";

/** The flags that members get for these faults. */
function flagsFor(...faults: readonly object[]): MemberFlags {
  const phase = { name: "p", open: { ratePerSecond: 1 }, duration: "9s", mix: { put: 1 } };
  const written = {
    name: "q",
    phases: [phase],
    faults: faults.map((each) => ({ ...each, phase: "p" })),
    checks: ["converged"],
  };
  return memberFlags(
    parsePlan(JSON.stringify(written), "q.yaml", () => 1, BUILT_IN),
    BUILT_IN,
  );
}

test("members get a small quota only if the plan can have a quota fault", () => {
  const quota = (megabytes: number): MemberFlags => ({ "--quota-backend-bytes": megabytes * 1024 * 1024 });
  assert.deepEqual(flagsFor({ quota: { megabytes: 9 } }, { quota: { megabytes: 8 } }), quota(8));
  assert.deepEqual(flagsFor({ nemesis: { kinds: { quota: 1, kill: 1 } } }), quota(16));
  assert.deepEqual(flagsFor({ nemesis: {} }, { compact: {} }), {});
});

test("a store is filled until writes are rejected, and accepts writes after healing", {
  timeout: 60_000,
}, async (t) => {
  let end = async (): Promise<void> => undefined;
  const runDir = temporaryDirectory(t, () => end());
  const made = { members: 1, target: ETCD_TS, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false } as const;
  const cluster = await launchCluster({ ...made, runDir, flags: flagsFor({ quota: { megabytes: 4 } }) });
  end = () => cluster.stop();
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const key = new TextEncoder().encode("k");
  const refusals: string[] = [];
  let isBusy = false;
  const putLarge = (): boolean => {
    if (isBusy) return false;
    isBusy = true;
    const put = kv.put({ key, value: new Uint8Array(512 * 1024) }, LONG_TIMEOUT);
    void put.catch(({ message }: Error) => refusals.push(message)).finally(() => (isBusy = false));
    return true;
  };
  const fault = begin({ kind: "quota", megabytes: 4 }, cluster, 1, undefined, putLarge);
  const { sustain, verifyAtEnd } = await fault.effect;
  assert.equal(await verifyAtEnd?.(), "no member reports the NOSPACE alarm");
  await sustain?.(AbortSignal.abort());
  assert.equal(await verifyAtEnd?.(), null);
  await assert.rejects(kv.put({ key, value: key }, LONG_TIMEOUT), /database space exceeded/);
  await fault.heal();
  await kv.put({ key, value: key }, LONG_TIMEOUT);
  assert.ok((fault.metrics.get("freed") ?? 0) > 2 * 1024 * 1024, JSON.stringify([...fault.metrics]));
  assert.deepEqual(fault.divergences, []);
});

test("a quota fault without load fails, and says that the store was not full", async () => {
  const emptyCluster = { members: [], proxyUrl: "http://127.0.0.1:1" } as unknown as Parameters<typeof begin>[1];
  const { effect, heal } = begin({ kind: "quota", megabytes: 4 }, emptyCluster);
  await assert.rejects(
    (await effect).sustain?.(AbortSignal.abort()) ?? Promise.resolve(),
    /was not full after 0 large puts/,
  );
  await heal();
});
