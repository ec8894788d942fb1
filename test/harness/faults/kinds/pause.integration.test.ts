import assert from "node:assert/strict";
import { request } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { logTail, ManagedProcess } from "../../../../src/harness/host/managed-process.ts";
import { isStopped } from "../../../../src/harness/host/pid.ts";
import { ProcessRegistry } from "../../../../src/harness/host/pid-registry.ts";
import type { MemberChoice } from "../../../../src/harness/model/plan.ts";
import { eventually, temporaryDirectory } from "../../cluster/support.ts";
import { type Begun, begin } from "../support.ts";

const timeout = 30_000;

/** Answers every request with its revision, as long as it runs, and prints its port. */
const MEMBER = `
require("node:http").createServer((_, answer) => answer.end("7")).listen(0, "127.0.0.1", function () {
  console.log(this.address().port);
});`;

const pause = (cluster: LaunchedCluster, member: MemberChoice, interrupted?: AbortSignal): Begun =>
  begin({ kind: "pause", member }, cluster, 1, interrupted);

/** Three members, of which n2 leads and is a process of its own; the others are only names. */
async function scene(t: TestContext): Promise<{ cluster: LaunchedCluster; answers: () => Promise<boolean> }> {
  let child: ManagedProcess | null = null;
  const runDir = temporaryDirectory(t, () => child?.kill());
  const registry = new ProcessRegistry(runDir, { keepData: false });
  const command = [process.execPath, "-e", MEMBER];
  const n2 = ManagedProcess.start({ name: "n2", command, logFile: join(runDir, "n2.log"), registry });
  child = n2;
  await eventually(() => Number(logTail(n2.logFile)) > 0);
  const port = Number(logTail(n2.logFile));
  const cluster = {
    proxyUrl: "",
    get members() {
      const pid = n2.exit === null ? n2.pid : null;
      return ["n1", "n2", "n3"].map((name) => ({ name, pid: name === "n2" ? pid : 1 }));
    },
    leader: async () => ({ member: "n2", term: 3 }),
    revisions: async () => ({ n1: 7, n2: await ask(port, 300), n3: 7 }),
    pause: async (name: string) => (name === "n2" ? n2.pause() : undefined),
    resume: async (name: string) => (name === "n2" ? n2.resume() : undefined),
    isPaused: async (name: string) => name !== "n2" || isStopped(n2.pid),
  } as unknown as LaunchedCluster;
  return { cluster, answers: async () => (await ask(port, timeout)) === 7 };
}

/** Null when nothing comes in time. */
function ask(port: number, limitMs: number): Promise<number | null> {
  return new Promise((resolve) => {
    const outgoing = request({ host: "127.0.0.1", port, agent: false, timeout: limitMs }, (incoming) => {
      let text = "";
      incoming.on("data", (part: Buffer) => {
        text += part.toString();
      });
      incoming.on("end", () => resolve(Number(text)));
    });
    outgoing.on("timeout", () => outgoing.destroy());
    outgoing.on("error", () => resolve(null));
    outgoing.end();
  });
}

test("a paused leader is a process that does nothing, which is proven, until it is healed", { timeout }, async (t) => {
  const { cluster, answers } = await scene(t);
  const { effect, heal } = pause(cluster, "leader");
  const { members, description, prove } = await effect;
  assert.deepEqual(members, ["n2"]);
  assert.match(description, /^leader n2 paused/);
  assert.equal(await prove(), null);
  await heal();
  assert.ok(await answers());
});

test("a member that is down cannot be paused, and one that ends while it is paused has not been", {
  timeout,
}, async (t) => {
  const { cluster } = await scene(t);
  const pid = cluster.members[1]?.pid as number;
  const { effect, heal } = pause(cluster, "leader");
  const { verifyAtEnd: lasted } = await effect;
  await eventually(async () => (await lasted?.()) === null);
  process.kill(pid, "SIGKILL");
  await eventually(() => cluster.members[1]?.pid === null);
  assert.equal(await lasted?.(), "n2 ended while it was paused");
  await heal();
  const late = pause(cluster, "leader");
  await assert.rejects(late.effect, /^Error: n2 is down/);
  await late.heal();
});

test("a follower is one of the others", { timeout }, async (t) => {
  const { cluster } = await scene(t);
  const { members } = await pause(cluster, "follower").effect;
  assert.ok(members[0] === "n1" || members[0] === "n3", String(members));
});

test("a pause that does not take is told", { timeout }, async (t) => {
  const { cluster } = await scene(t);
  const revisions = async (): Promise<Record<string, number>> => ({ n1: 7, n2: 9, n3: 7 });
  const { effect, heal } = pause({ ...cluster, revisions, pause: async () => {} }, "leader");
  const { prove, verifyAtEnd: lasted } = await effect;
  assert.equal(await prove(), "n2 still answers, with revision 9");
  assert.equal(await lasted?.(), "the system does not say that it stopped n2");
  await heal();
});

test("without a leader nobody is paused, and there is nothing to heal", { timeout }, async (t) => {
  const { cluster, answers } = await scene(t);
  const { effect, heal } = pause({ ...cluster, leader: async () => null }, "leader", AbortSignal.abort());
  await assert.rejects(effect, /there is no leader, so no leader to choose/);
  await heal();
  assert.ok(await answers());
});
