/** Tests the fault `pause` on a real process. */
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
import { begin, type InjectedFault } from "../support.ts";

const timeout = 30_000;

/** A stand-in member: prints its port, and responds to every HTTP request with revision 7. */
const MEMBER = `
require("node:http").createServer((_, answer) => answer.end("7")).listen(0, "127.0.0.1", function () {
  console.log(this.address().port);
});`;

const pause = (cluster: LaunchedCluster, member: MemberChoice, interrupted?: AbortSignal): InjectedFault =>
  begin({ kind: "pause", member }, cluster, 1, interrupted);

/** A cluster of three, in which only the leader n2 has a process. */
async function setUp(t: TestContext): Promise<{ cluster: LaunchedCluster; responds: () => Promise<boolean> }> {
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
    revisions: async () => ({ n1: 7, n2: await readRevision(port, 300), n3: 7 }),
    pause: async (name: string) => (name === "n2" ? n2.pause() : undefined),
    resume: async (name: string) => (name === "n2" ? n2.resume() : undefined),
    isPaused: async (name: string) => name !== "n2" || isStopped(n2.pid),
  } as unknown as LaunchedCluster;
  return { cluster, responds: async () => (await readRevision(port, timeout)) === 7 };
}

/** Returns the member's revision, or null on an error or a timeout. */
function readRevision(port: number, timeoutMs: number): Promise<number | null> {
  return new Promise((resolve) => {
    const outgoing = request({ host: "127.0.0.1", port, agent: false, timeout: timeoutMs }, (incoming) => {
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

test("a paused leader is verifiably unresponsive until it is healed", { timeout }, async (t) => {
  const { cluster, responds } = await setUp(t);
  const { effect, heal } = pause(cluster, "leader");
  const { members, description, prove } = await effect;
  assert.deepEqual(members, ["n2"]);
  assert.match(description, /^leader n2 paused/);
  assert.equal(await prove(), null);
  await heal();
  assert.ok(await responds());
});

test("a member that is down cannot be paused, and a pause is unproven if the member exits", {
  timeout,
}, async (t) => {
  const { cluster } = await setUp(t);
  const pid = cluster.members[1]?.pid as number;
  const { effect, heal } = pause(cluster, "leader");
  const { verifyAtEnd } = await effect;
  await eventually(async () => (await verifyAtEnd?.()) === null);
  process.kill(pid, "SIGKILL");
  await eventually(() => cluster.members[1]?.pid === null);
  assert.match(await verifyAtEnd?.(), /^n2 /);
  await heal();
  const late = pause(cluster, "leader");
  await assert.rejects(late.effect, /^Error: n2 /);
  await late.heal();
});

test("pausing a follower never picks the leader", { timeout }, async (t) => {
  const { cluster } = await setUp(t);
  const { members } = await pause(cluster, "follower").effect;
  assert.ok(members[0] === "n1" || members[0] === "n3", String(members));
});

test("a pause without effect is unproven", { timeout }, async (t) => {
  const { cluster } = await setUp(t);
  const revisions = async (): Promise<Record<string, number>> => ({ n1: 7, n2: 9, n3: 7 });
  const { effect, heal } = pause({ ...cluster, revisions, pause: async () => {} }, "leader");
  const { prove, verifyAtEnd } = await effect;
  assert.match(await prove(), /^n2 .* 9$/);
  assert.match(await verifyAtEnd?.(), /\bOS .* n2 /);
  await heal();
});

test("without a leader no member is paused, and there is nothing to heal", { timeout }, async (t) => {
  const { cluster, responds } = await setUp(t);
  const { effect, heal } = pause({ ...cluster, leader: async () => null }, "leader", AbortSignal.abort());
  await assert.rejects(effect, /\bleader: /);
  await heal();
  assert.ok(await responds());
});
