/** Tests which upgrades are allowed, and that real members keep their data through one. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";
import { minorChange, whyNoUpgrade } from "../../../../src/harness/faults/members/upgrades.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { otherTargets } from "../../../../src/harness/run/launch/extra-targets.ts";
import { refuseImpossible } from "../../../../src/harness/run/launch/possible.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { describeTarget } from "../../../../src/harness/targets/resolve.ts";
import type { Program, ServerBuild } from "../../../../src/harness/targets/target.ts";
import { buildOf, ETCD_TS } from "../../cluster/programs.ts";
import { clientOf, LONG_TIMEOUT, temporaryDirectory } from "../../cluster/support.ts";
import { begin } from "../support.ts";

const timeout = 90_000;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const etcd = (version: string): ServerBuild => buildOf(`etcd@${version}`);

test("Go etcd upgrades one minor version at a time, and downgrades only from 3.6 on", () => {
  const allowed = (from: string, to: string, rollback: boolean): boolean =>
    whyNoUpgrade(etcd(from), etcd(to), { rollback }) === null;
  assert.equal(allowed("3.4.23", "3.5.9", false), true);
  assert.equal(allowed("3.4.23", "3.5.9", true), false, "3.5 data does not go back to 3.4");
  assert.equal(allowed("3.5.9", "3.4.23", false), false);
  assert.equal(allowed("3.5.9", "3.6.0", true), true);
  assert.equal(allowed("3.7.3", "3.6.17", true), true);
  assert.equal(allowed("3.5.9", "3.5.30", true), true);
  assert.match(whyNoUpgrade(etcd("3.5.9"), etcd("3.7.3"), { rollback: false }) ?? "", /one minor version at a time/);
  assert.match(
    whyNoUpgrade(ETCD_TS, etcd("3.7.3"), { rollback: false }) ?? "",
    /^etcd-ts and Go etcd have different data formats/,
  );
  assert.equal(whyNoUpgrade(ETCD_TS, ETCD_TS, { rollback: true }), null);
});

test("the cluster's version changes only with the minor version", () => {
  assert.deepEqual(minorChange(etcd("3.7.3"), etcd("3.6.17")), { from: 7, to: 6 });
  assert.deepEqual(minorChange(etcd("3.6.17"), etcd("3.7.3")), { from: 6, to: 7 });
  assert.equal(minorChange(etcd("3.6.17"), etcd("3.6.0")), null);
  assert.equal(minorChange(ETCD_TS, ETCD_TS), null);
});

test("an impossible upgrade is refused before any build is fetched", () => {
  const text = `
name: up
target: etcd@3.5.9
members: 3
keys: { prefix: up/, count: 1, valueBytes: 16 }
clients: { connectionsPerMember: 1, deadline: 1s }
phases: [{ name: steady, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]
faults: [{ upgrade: { to: etcd@3.7.3 }, phase: steady }]
checks: [converged]
`;
  const plan = parsePlan(text, "up.yaml", () => 7, BUILT_IN);
  const others = otherTargets(plan, BUILT_IN);
  const builds = new Map([...others].map(([name, target]) => [name, describeTarget(target, BUILT_IN.targets)]));
  assert.deepEqual(
    [...builds].map(([name, { dataFormat, version }]) => [name, dataFormat, version]),
    [["etcd@3.7.3", "Go etcd", "3.7.3"]],
  );
  const refused = (own: ServerBuild): void =>
    refuseImpossible({ plan, registry: BUILT_IN, found: { initial: own, others: builds } });
  assert.throws(
    () => refused(etcd("3.5.9")),
    /^RunError: fault upgrade-etcd-3-7-3: cannot go from 3\.5\.9 to 3\.7\.3: .*one minor version at a time$/,
  );
  refused(etcd("3.6.17"));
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
  const operator = new Operator({ cluster, prng: new Prng(1), undo: (step) => undo.push(step) });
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
