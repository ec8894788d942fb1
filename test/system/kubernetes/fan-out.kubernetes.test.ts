/** `hunt`, `sim` and `suite` with `--parallel`, on a real cluster and with the shipped permissions. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, type TestContext, test } from "node:test";
import { evidenceOf, type Outcome } from "../../../src/harness/model/outcome.ts";
import { Faultline, faultline, Workspace } from "../../support/faultline.ts";
import { MINIMAL_CONTEXT, writeMinimalKubeconfig } from "./account.ts";
import { image, kubectl } from "./kubectl.ts";

const TINY_PLAN = `{ name: tiny, members: 1, checks: [linearizable],
  phases: [{ name: p, open: { ratePerSecond: 200 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }] }`;
/** This seed and the next two give swarm plans, which are short and accept the timeouts of an overloaded pod. */
const HUNT_SEED = 1;

const workspace = new Workspace(TINY_PLAN);
const kubeconfig = join(workspace.folder, "kubeconfig");
before(() => writeMinimalKubeconfig(kubeconfig));
after(() => workspace.remove());

function inPods(t: TestContext, pods: number, ...args: readonly string[]): Faultline {
  const cluster = ["--kubeconfig", kubeconfig, "--kube-context", MINIMAL_CONTEXT, "--kube-image", image("faultline")];
  const fanOut = ["--runtime", "kubernetes", "--parallel", String(pods), "--pod-cpus", "0.5"];
  const command = new Faultline([...args, ...cluster, ...fanOut, "--json"]);
  t.after(async () => {
    command.process.kill("SIGTERM");
    await command.ended;
  });
  return command;
}

/** Waits for the command's result, and until its namespace is gone. */
async function resultOf(command: Faultline) {
  const { code, stdout, stderr } = await command.ended;
  await kubectl(["wait", "--for=delete", `namespace/${namespaceOf(command)}`, "--timeout=120s"]);
  const json = JSON.parse(stdout);
  const shards = evidenceOf(json.outcome as Outcome).filter(({ subject }) => subject.startsWith("shard "));
  return {
    code,
    json,
    log: `${stderr}${JSON.stringify(json.outcome.reasons)}`,
    shards: shards.map(({ summary }) => summary),
  };
}

function namespaceOf({ progress }: Faultline): string {
  return /in the namespace ([\w-]+)/.exec(progress)?.[1] ?? assert.fail(progress);
}

/** The name of the shard's first pod, once it runs. */
async function podOf(command: Faultline, shard: number): Promise<string> {
  const line = new RegExp(`shard ${shard}/\\d+: running in the pod (\\S+)`);
  await command.waitForStderr(line);
  return line.exec(command.progress)?.[1] as string;
}

test("a hunt in three shards is merged into one result", async (t) => {
  const junit = join(workspace.folder, "hunt.xml");
  const args = ["hunt", "--plans", "3", "--seed", String(HUNT_SEED), "--out", workspace.reports, "--junit", junit];
  const { code, json, log, shards } = await resultOf(inPods(t, 3, ...args));
  assert.equal(json.plans, 3, log);
  // Three clusters share this machine's cores, so a random plan may get too few responses to be conclusive.
  assert.ok(code === 0 || (code === 3 && json.passed < 3), log);
  assert.deepEqual(shards, ["shard 1/3 finished", "shard 2/3 finished", "shard 3/3 finished"]);
  assert.match(readFileSync(junit, "utf8"), /name="shard 3\/3"/);
});

test("an evicted pod is replaced, and what it had found still fails the hunt", async (t) => {
  const plugin = join(workspace.folder, "first.mjs");
  writeFileSync(
    plugin,
    `const check = ({ header }) => ({ checked: 1, findings: header.run.endsWith("-${HUNT_SEED}") ? [{ text: "on purpose" }] : [] });
    export default { checks: [{ name: "planted", label: "Planted", description: "Fails the first plan.", check }] };`,
  );
  const args = ["hunt", "--plans", "2", "--seed", String(HUNT_SEED), "--plugin", plugin, "--out", workspace.reports];
  const command = inPods(t, 1, ...args);
  const name = await podOf(command, 1);
  await command.waitForStderr(/planted.* \(new\)/);
  const eviction = JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata: { name } });
  await kubectl(
    ["create", "--raw", `/api/v1/namespaces/${namespaceOf(command)}/pods/${name}/eviction`, "-f", "-"],
    eviction,
  );
  const { code, json, log, shards } = await resultOf(command);
  assert.deepEqual([code, json.plans, shards], [2, 2, ["shard 1/1 finished, in 2 pods because of evictions"]], log);
  const { folder } = json.kinds[0].first;
  assert.match(readFileSync(join(folder, "report.html"), "utf8"), /on purpose/);
  assert.ok(json.outcome.reasons[0].details[0].endsWith(` run ${folder} --plugin ${plugin}`));
  assert.equal((await faultline("check", folder, "--plugin", plugin)).code, 2);
});

test("a simulation adds up to what one machine gets for the same --shard", async (t) => {
  const args = ["sim", "--seeds", "5", "--base", "20", "--shard", "2/2"];
  const { code, json, log, shards } = await resultOf(inPods(t, 3, ...args));
  assert.deepEqual([code, shards], [0, ["shard 1/2 finished", "shard 2/2 finished"]], log);
  const local = JSON.parse((await faultline(...args, "--json")).stdout);
  for (const field of ["seeds", "events", "operations", "operationsMin", "faults", "coverage"])
    assert.deepEqual(json[field], local[field], field);
});

test("a deleted pod and one that runs out of memory are not retried, and make the result inconclusive", async (t) => {
  const command = inPods(t, 1, "sim", "--seeds", "10000");
  const name = await podOf(command, 1);
  await kubectl(["delete", "pod", "--namespace", namespaceOf(command), name]);
  const { code, log, shards } = await resultOf(command);
  assert.deepEqual([code, shards], [3, [`shard 1/1 was lost: pod ${name} was deleted`]], log);
  const starved = await resultOf(inPods(t, 1, "sim", "--seeds", "10000", "--pod-memory", "128Mi"));
  assert.equal(starved.code, 3, starved.log);
  assert.match(starved.json.outcome.reasons[0].summary, /ran out of memory$/);
});

test("a suite's timed runs enter the history from a node of their own, and are marked as noisy on shared ones", async (t) => {
  const [file, out] = [join(workspace.folder, "suite.yaml"), join(workspace.folder, "suite")];
  const suite = "name: own\nbudget: 5m\nmustFail: null\nplans: [{ plan: small.yaml, metrics: [put.p.p50] }]\n";
  writeFileSync(file, `${suite}thresholds: [put.p.throughput > 1000000]`);
  const shared = await resultOf(inPods(t, 2, "suite", file, "--out", out, "--shared-nodes"));
  assert.deepEqual([shared.code, shared.shards], [0, ["shard 1/1 finished"]], shared.log);
  assert.deepEqual([shared.json.runs[0].figures.length, shared.json.runs[0].noisyFigures.length], [0, 1]);
  writeFileSync(file, suite);
  const { code, json, log } = await resultOf(inPods(t, 2, "suite", file, "--out", out));
  assert.deepEqual([code, json.runs[0].figures.length, json.runs[0].noisyFigures], [0, 1, undefined], log);
  assert.ok(existsSync(join(out, json.runs[0].report)));
  assert.equal(readFileSync(join(out, "history.jsonl"), "utf8").trim().split("\n").length, 2);
});

test("an interrupted suite stops the search in every pod, and is inconclusive", async (t) => {
  const file = join(workspace.folder, "search.yaml");
  writeFileSync(file, "{ name: search, budget: 1h, mustFail: null, search: [small.yaml] }");
  const command = inPods(t, 2, "suite", file, "--out", workspace.reports);
  for (const shard of [1, 2]) await command.waitForStderr(new RegExp(`shard ${shard}/2: PASS small.yaml on ts`));
  command.process.kill("SIGINT");
  const { code, json, log, shards } = await resultOf(command);
  assert.deepEqual([code, shards], [130, ["shard 1/2 was stopped early", "shard 2/2 was stopped early"]], log);
  assert.ok(json.runs[0].times >= 2, log);
});

test("a pod that never had a node does not keep its namespace from being deleted", async (t) => {
  const unplaceable = ["hunt", "--kube-node-selector", "no-such=node"];
  const { code, json } = await resultOf(inPods(t, 1, ...unplaceable, "--kube-start-timeout", "3s"));
  assert.equal(code, 69);
  assert.match(json.headline, /^no shard could start: no pod started within 3 s/);
  // The cleanup after a killed command deletes only the namespace, while the Job still exists.
  const killed = inPods(t, 1, ...unplaceable);
  await killed.waitForStderr(/a pod is pending/);
  killed.process.kill("SIGKILL");
  await kubectl(["delete", "namespace", namespaceOf(killed), "--timeout=120s"]);
});
