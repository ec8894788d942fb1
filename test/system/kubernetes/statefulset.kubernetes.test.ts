/** Takes the StatefulSet of docker/kubernetes through restarts, scaling and a lost volume, while a pod writes to it. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { eventually } from "../../support/etcd-server.ts";
import { killOnExit } from "../../support/resources.ts";
import { Deployment, readySince } from "./deployment.ts";
import { createNamespace } from "./kubectl.ts";
import type { WriterReport } from "./writer.ts";

const SERVICES = ["services", "disruption-budget"].map((name) => `docker/kubernetes/${name}.yaml`);
const STATEFULSET = "docker/kubernetes/statefulset.yaml";
/** Far below the 30 s for which DNS keeps a pod's old address, and far above a member's start. */
const READY_WITHIN_SECONDS = 12;

/** Runs a shell command with the deployment's namespace as kubectl's, until its output matches. */
async function outputOf(t: TestContext, { namespace }: Deployment, command: string, wanted: RegExp) {
  const script = `kubectl() { command kubectl --namespace ${namespace} "$@"; }; ${command}`;
  const child = spawn("bash", ["-c", script], { stdio: ["ignore", "pipe", "ignore"], detached: true });
  killOnExit(child);
  t.after(() => void (child.exitCode === null && process.kill(-(child.pid as number))));
  let output = "";
  child.stdout.on("data", (bytes) => {
    output += bytes;
  });
  await eventually(
    () => wanted.test(output),
    () => `${wanted} in the output of ${command}: ${output}`,
    120_000,
  );
  return wanted.exec(output) as RegExpExecArray;
}

/** Returns a function that runs a step as a subtest, and checks that no write failed or was lost meanwhile. */
function stepsUnderLoad(t: TestContext, report: () => Promise<WriterReport>) {
  return (name: string, step: (t: TestContext) => Promise<void>): Promise<void> =>
    t.test(name, async (t) => {
      await step(t);
      const { acknowledged, failures, lost } = await report();
      t.diagnostic(`${acknowledged} writes`);
      assert.deepEqual({ failures, lost }, { failures: [], lost: [] });
      assert.ok(acknowledged > 0);
    });
}

test("a new StatefulSet", async (t) => {
  const set = new Deployment(await createNamespace(t, "statefulset"));
  await set.apply("docker/kubernetes/network-policy.yaml", ...SERVICES, STATEFULSET);
  const three = await set.settle(3);
  assert.equal(new Set((await set.pods()).map(({ spec }) => spec.nodeName)).size, 3);
  const step = stepsUnderLoad(t, await set.startWriter());
  const scale = async (replicas: number): Promise<string[]> => {
    await set.kubectl("scale", "statefulset/etcd", `--replicas=${replicas}`);
    const ids = await set.settle(replicas);
    assert.deepEqual(ids.slice(0, 3), three);
    for (const { status } of await set.pods()) assert.equal(status.containerStatuses[0]?.restartCount, 0);
    return ids;
  };

  await step("a replaced pod is ready before DNS has its new address", async (t) => {
    const pod = await set.replacePod(1);
    const started = pod.status.containerStatuses[0]?.state.running?.startedAt;
    const seconds = (Date.parse(readySince(pod) ?? "") - Date.parse(started ?? "")) / 1000;
    t.diagnostic(`ready ${seconds} s after its container started`);
    assert.ok(seconds <= READY_WITHIN_SECONDS, `${seconds} s`);
    assert.deepEqual(await set.settle(3), three);
  });
  await step("it scales to five and back, twice, the second time on the old volumes", async () => {
    const first = await scale(5);
    await scale(3);
    const second = await scale(5);
    assert.equal(new Set([...first, ...second]).size, 7);
    await scale(3);
  });
  await step("a rolling restart keeps the members", async () => {
    const before = (await set.pods()).map(({ metadata }) => metadata.uid);
    await set.kubectl("rollout", "restart", "statefulset/etcd");
    await set.kubectl("rollout", "status", "statefulset/etcd", "--timeout=5m");
    assert.deepEqual(await set.settle(3), three);
    assert.ok((await set.pods()).every(({ metadata }) => !before.includes(metadata.uid)));
  });
  await step("pod 0 loses its volume, and comes back as a new member", async () => {
    await set.kubectl("delete", "pvc", "data-etcd-0", "--wait=false");
    await set.replacePod(0);
    const [first, ...others] = await set.settle(3);
    assert.notEqual(first, three[0]);
    assert.deepEqual(others, three.slice(1));
  });
  await step("it shrinks to one member, and grows again", async () => {
    const [first] = await set.settle(3);
    for (const replicas of [1, 3]) {
      await set.kubectl("scale", "statefulset/etcd", `--replicas=${replicas}`);
      assert.equal((await set.settle(replicas))[0], first);
    }
  });
  await t.test("a forwarded port reaches it from outside", async (t) => {
    const [, address] = await outputOf(t, set, "kubectl port-forward service/etcd :2379", /from (127\S+) /);
    assert.equal((await fetch(`http://${address}/health`)).status, 200);
  });
  await t.test("the command in job.yaml shows the run's log", async (t) => {
    const [, command] = /^# +(until kubectl .*)$/m.exec(readFileSync("docker/kubernetes/job.yaml", "utf8")) ?? [];
    await set.apply("docker/kubernetes/job.yaml");
    await outputOf(t, set, String(command).replaceAll(" -n etcd-ts ", " "), /steady/);
  });
});

test("a StatefulSet from the released manifest takes the new one, and then scales", async (t) => {
  const set = new Deployment(await createNamespace(t, "released"));
  await set.apply(...SERVICES, "test/system/kubernetes/released/statefulset.yaml");
  const three = await set.settle(3);
  const report = await set.startWriter();
  await set.apply(STATEFULSET);
  await set.kubectl("rollout", "status", "statefulset/etcd", "--timeout=5m");
  await set.kubectl("scale", "statefulset/etcd", "--replicas=5");
  assert.deepEqual((await set.settle(5)).slice(0, 3), three);
  // Writes may fail: the old pods stop without a delay.
  const { acknowledged, lost } = await report();
  assert.deepEqual([acknowledged > 0, lost], [true, []]);
});
