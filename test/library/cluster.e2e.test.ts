/** `launchCluster`, as an application's own test uses it. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/node.ts";
import { isRunning } from "../../src/harness/host/pid.ts";
import { readRegistry } from "../../src/harness/host/pid-registry.ts";
import { exitText } from "../../src/harness/run/managed-cluster.ts";
import { launchCluster, run, z } from "../../src/index.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { eventually } from "../support/etcd-server.ts";
import { ANY, patternOf, reasonsOf } from "../support/shown.ts";

test("a partitioned leader is replaced, serves no linearizable read until healed, and stop leaves nothing", async (t) => {
  const out = temporaryDirectory(t);
  const cluster = await launchCluster({ out, seed: 1 });
  t.after(() => cluster.stop());
  const processes = readRegistry(cluster.folder)?.processes ?? [];
  const leader = await cluster.leader();
  const fault = await cluster.partition("leader");
  assert.deepEqual(fault.members, [leader]);
  await eventually(async () => (await cluster.leader().catch(() => leader)) !== leader, "another member leads");
  const endpoints = cluster.members.filter(({ name }) => name === leader).map(({ endpoint }) => endpoint);
  const client = new EtcdClient({ endpoints, timeoutMs: 300 });
  t.after(() => client.close());
  await assert.rejects(client.kv.range({ key: "k" }));
  assert.deepEqual(await fault.heal(), { unverified: null });
  await eventually(() => client.kv.range({ key: "k" }).then(Boolean, () => false), "the old leader serves again");

  await assert.rejects(cluster.inject({ pause: { member: "n4" } }), { name: "PlanError", message: /^inject: .*n3/ });
  await assert.rejects(cluster.inject({ grow: { by: 1 } }), { name: "PlanError", message: /\bgrow\b.*prepareFor/ });
  assert.deepEqual((await cluster.inject({ pause: { member: "n2" } })).members, ["n2"]);
  await cluster.stop();
  assert.deepEqual([processes.length, processes.filter(isRunning), readdirSync(out)], [4, [], []]);
  await assert.rejects(cluster.partition("leader"), { name: "RunError", kind: "usage" });
});

test("a fault that needs a prepared cluster and load of its own works without the plan's load", async (t) => {
  const quota = { quota: {} };
  const lines: string[] = [];
  const cluster = await launchCluster({
    out: temporaryDirectory(t),
    members: 1,
    prepareFor: [quota],
    log: (line) => lines.push(line),
  });
  t.after(() => cluster.stop());
  const fault = await cluster.inject(quota);
  assert.deepEqual(await fault.heal(), { unverified: null }, lines.join("\n"));
});

test("an upgrade in place can be injected, but none by replacement", async (t) => {
  const upgrade = { upgrade: { to: "ts" } };
  const cluster = await launchCluster({ out: temporaryDirectory(t), members: 2, prepareFor: [upgrade] });
  t.after(() => cluster.stop());
  const replacement = cluster.inject({ upgrade: { to: "ts", by: "replacement" } });
  await assert.rejects(replacement, { name: "PlanError", message: /^inject: upgrade .*\bendpoints\b/ });
  assert.deepEqual(await (await cluster.inject(upgrade)).heal(), { unverified: null });
});

test("stop rejects after a crash, and keeps the logs", async (t) => {
  const lines: string[] = [];
  const cluster = await launchCluster({ out: temporaryDirectory(t), members: 1, log: (line) => lines.push(line) });
  const member = readRegistry(cluster.folder)?.processes.find(({ name }) => name === "n1");
  process.kill(member?.pid as number, "SIGABRT");
  const exit = patternOf(exitText({ member: "n1", signal: "SIGABRT", crashed: true }, ANY));
  await eventually(() => lines.some((line) => exit.test(line)), "the crash is noticed");
  await assert.rejects(cluster.stop(), { name: "RunError", kind: "gate", message: /^n1 / });
  assert.ok(existsSync(join(cluster.folder, "logs", "n1.log")));
});

test("members do not outlive a program that a signal ends before it calls stop", async (t) => {
  const index = JSON.stringify(new URL("../../src/index.js", import.meta.url).href);
  const options = JSON.stringify({ out: temporaryDirectory(t), members: 1 });
  const program = `console.log((await (await import(${index})).launchCluster(${options})).folder)`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [folder] = await once(child.stdout, "data");
  const processes = readRegistry(String(folder).trim())?.processes ?? [];
  assert.equal(processes.filter(isRunning).length, 2);
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [143, null]);
  await eventually(() => !processes.some(isRunning), "the members are gone");
});

test("an aborted run is written and does not pass; a workload that throws makes a run inconclusive", async (t) => {
  const phases = (duration: string) => [{ name: "steady", open: { ratePerSecond: 100 }, duration, mix: { put: 1 } }];
  const out = temporaryDirectory(t);
  const abort = new AbortController();
  const workload = (during: () => Promise<void>) => ({
    workloads: [{ name: "mine", description: "Mine.", settings: z.strictObject({}), open: async () => ({ during }) }],
  });
  const plan = { name: "mine", members: 1, mine: {} };
  const aborted = await run(
    { ...plan, phases: phases("1h") },
    { out, signal: abort.signal, plugins: [workload(async () => abort.abort())] },
  );
  assert.deepEqual([aborted.status, aborted.verdict.interrupted], ["INCONCLUSIVE", true]);
  const broken = await run(
    { ...plan, phases: phases("500ms") },
    { out, plugins: [workload(() => Promise.reject(new Error("typo")))] },
  );
  assert.equal(broken.status, "INCONCLUSIVE");
  assert.ok(reasonsOf(broken.verdict.outcome).includes("harness-failed"), broken.headline);
  assert.match(broken.headline, /\bmine\b.*typo/);
});

test("one client can be cut off, a compaction is never silently empty, and the report has the faults", async (t) => {
  const cluster = await launchCluster({ out: temporaryDirectory(t), members: 1, clients: 2, report: true, seed: 1 });
  t.after(() => cluster.stop());
  const [cut, other] = cluster.clients.map(({ endpoints }) => new EtcdClient({ endpoints, timeoutMs: 20_000 })) as [
    EtcdClient,
    EtcdClient,
  ];
  for (const client of [cut, other]) t.after(() => client.close());
  const { header } = await cut.kv.put({ key: "k", value: "1" });
  const fault = await cluster.clients[0]?.partition();
  await other.kv.put({ key: "k", value: "2" });
  await assert.rejects(cut.kv.range({ key: "k" }, { timeoutMs: 500 }));
  assert.deepEqual(await fault?.heal(), { unverified: null });

  await assert.rejects((await cluster.inject({ compact: {} })).heal(), {
    name: "RunError",
    message: /\b3\b.*keep: 100/,
  });
  await cluster.compact();
  await assert.rejects(other.kv.range({ key: "k", revision: header?.revision ?? 0 }), /compacted/);
  const { status, headline, report } = await cluster.report();
  assert.equal(status, "INCONCLUSIVE");
  assert.match(headline, /compact-2/);
  assert.match(readFileSync(report, "utf8"), /partition-1/);
});

test("a fault heals after its duration, and heal gives the result; under fake timers, no method waits", async (t) => {
  const cluster = await launchCluster({ out: temporaryDirectory(t), members: 1 });
  t.after(() => cluster.stop());
  const client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  t.after(() => client.close());
  const timed = await cluster.inject({ pause: { member: "n1" }, duration: "200ms" });
  await client.kv.put({ key: "k" });
  assert.deepEqual(await timed.heal(), { unverified: null });

  const long = await cluster.inject({ pause: { member: "n1" }, duration: "1h" });
  t.mock.timers.enable();
  const calls = [cluster.leader(), cluster.compact(), cluster.partition("n1"), long.heal()];
  const rejected = Promise.all(calls.map((call) => assert.rejects(call, { name: "RunError", kind: "usage" })));
  await rejected.finally(() => t.mock.timers.reset());
  assert.deepEqual(await long.heal(), { unverified: null });
  assert.equal(await cluster.leader(), "n1");
});
