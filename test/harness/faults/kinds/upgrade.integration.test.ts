/** Tests which upgrades are allowed, and that real members keep their data through one. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";
import { minorChange } from "../../../../src/harness/faults/members/upgrades.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import type { Program, ServerBuild } from "../../../../src/harness/targets/target.ts";
import { buildOf, ETCD_TS } from "../../cluster/programs.ts";
import { clientOf, LONG_TIMEOUT, temporaryDirectory } from "../../cluster/support.ts";
import { begin } from "../support.ts";

const etcd = (version: string): ServerBuild => buildOf(`etcd@${version}`);

const timeout = 90_000;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test("the cluster's version changes only with the minor version", () => {
  assert.deepEqual(minorChange(etcd("3.7.3"), etcd("3.6.17")), { from: 7, to: 6 });
  assert.deepEqual(minorChange(etcd("3.6.17"), etcd("3.7.3")), { from: 6, to: 7 });
  assert.equal(minorChange(etcd("3.6.17"), etcd("3.6.0")), null);
  assert.equal(minorChange(ETCD_TS, ETCD_TS), null);
});

async function launch(t: TestContext, others: ReadonlyMap<string, Program>): Promise<LaunchedCluster> {
  let cluster: LaunchedCluster | null = null;
  const runDir = join(
    temporaryDirectory(t, () => cluster?.stop()),
    "run-1",
  );
  const options = { members: 3, target: ETCD_TS, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false } as const;
  cluster = await launchCluster({ ...options, runDir, others });
  return cluster;
}

test("an upgrade restarts one member at a time and loses no data", {
  timeout,
}, async (t) => {
  const cluster = await launch(t, new Map([["other", ETCD_TS]]));
  const client = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  await client.kv.put({ key: bytes("k"), value: bytes("v") }, LONG_TIMEOUT);
  const pids = cluster.members.map(({ pid }) => pid);
  let mostDown = 0;
  cluster.onExit(() => {
    mostDown = Math.max(mostDown, cluster.members.filter(({ pid }) => pid === null).length);
  });
  const { effect, metrics, heal } = begin({ kind: "upgrade", to: "other", rollback: false }, cluster);
  const { members, sustain } = await effect;
  assert.deepEqual([...members].sort(), ["n1", "n2", "n3"]);
  await sustain?.(AbortSignal.abort());
  assert.equal(mostDown, 1);
  for (const [i, { name, pid }] of cluster.members.entries()) assert.ok(pid !== null && pid !== pids[i], name);
  assert.ok((metrics.get("longest restart") ?? 0) > 0);
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const { kvs } = await kv.range({ key: bytes("k") }, LONG_TIMEOUT);
  assert.equal(new TextDecoder().decode(kvs[0]?.value), "v");
  await heal();
});

test("no fault's client sends Status to a member that is leaving", { timeout }, async (t) => {
  const cluster = await launch(t, new Map());
  const undo: (() => Promise<void>)[] = [];
  t.after(() => Promise.all(undo.map((step) => step())));
  const operator = new Operator({
    interrupted: new AbortController().signal,
    cluster,
    prng: new Prng(1),
    undo: (step) => undo.push(step),
  });
  cluster.reconfiguration.setLeaving("n1", true);
  await assert.rejects(operator.at("n1").maintenance.status(), { reached: false, message: /n1 is leaving/ });
  await operator.at("n1").kv.range({ key: "k" }, LONG_TIMEOUT);
  await operator.at("n2").maintenance.status(LONG_TIMEOUT);
  const hashes = await cluster.hashes(1);
  assert.deepEqual([hashes.n1, typeof hashes.n2], [null, "string"]);
});

test("an upgrade fails if a member reports an unexpected version", { timeout }, async (t) => {
  const program = { ...ETCD_TS, version: "9.9.9" };
  const cluster = await launch(t, new Map([["other", program]]));
  const { effect, heal } = begin({ kind: "upgrade", to: "other", rollback: false }, cluster);
  const { sustain } = await effect;
  await assert.rejects(sustain?.(AbortSignal.abort()) ?? Promise.resolve(), /but reports version 3\.\d+\.\d+$/);
  await heal();
  assert.ok(cluster.members.every(({ pid }) => pid !== null));
});
