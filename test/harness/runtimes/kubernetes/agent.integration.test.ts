/** A member under an agent, with both sides of the connection in this process. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { Supervisor } from "../../../../src/harness/cluster/supervisor.ts";
import { processStart } from "../../../../src/harness/host/pid.ts";
import { Ports } from "../../../../src/harness/host/ports.ts";
import { AgentConnection } from "../../../../src/harness/runtimes/kubernetes/agent/connection.ts";
import { hashOfToken } from "../../../../src/harness/runtimes/kubernetes/agent/protocol.ts";
import { acceptHarness, serveHarness } from "../../../../src/harness/runtimes/kubernetes/agent/server.ts";
import { AgentPod } from "../../../../src/harness/runtimes/kubernetes/hosting/pod.ts";
import { PodSlot } from "../../../../src/harness/runtimes/kubernetes/hosting/slot.ts";
import { eventually, temporaryDirectory } from "../../cluster/support.ts";

async function memberOf(t: TestContext, script: string) {
  const ports = new Ports();
  const port = await ports.reserve();
  await ports.close();
  const own = temporaryDirectory(t, async () => {
    pod.close();
    await served;
  });
  const terminating = new AbortController();
  const folders = { own, dataDir: join(own, "data"), logFile: join(own, "agent.log") };
  const address = { host: "127.0.0.1", port };
  const accepted = acceptHarness(address, hashOfToken("token"), t.signal);
  const served = accepted.then((socket) => serveHarness(socket, folders, terminating.signal));
  const events: string[] = [];
  const logFile = join(own, "n1.log");
  const onLost = (cause: string): void => void events.push(cause);
  const options = { name: "n1", address: address.host, token: "token", logFile, hasMemoryLimit: false, onLost };
  const pod = new AgentPod({ ...options, ports: new Map([["image", port]]) });
  const supervisor = new Supervisor({
    member: "n1",
    process: new PodSlot(pod, { environment: {} }),
    command: () => ({ argv: ["sh", "-c", script], environment: { WORD: "boom" } }),
    clock: nodeClock,
    started: () => events.push("started"),
    exited: ({ code, signal, planned, crashed }) =>
      events.push(`${signal ?? code} planned ${planned} crashed ${crashed}`),
  });
  return { pod, supervisor, events, logFile, terminating, accepted, served, address };
}

test("the agent serves only the run's token, and pauses, kills and restarts its server", async (t) => {
  const { pod, supervisor, events, address } = await memberOf(t, "exec sleep 60");
  const unused = { log: () => assert.fail(), exited: () => assert.fail(), lost: () => assert.fail() };
  await assert.rejects(AgentConnection.open("n1", address, "another run's", unused));
  await pod.connect(t.signal);
  await supervisor.start();
  await supervisor.pause();
  assert.equal(await supervisor.isPaused(), true);
  await supervisor.resume();
  assert.equal(await supervisor.isPaused(), false);
  await supervisor.kill();
  assert.equal(supervisor.pid, null);
  await supervisor.start();
  assert.deepEqual(events, ["started", "SIGKILL planned true crashed false", "started"]);
});

test("a crash is reported after the whole log has arrived", async (t) => {
  const { pod, supervisor, events, logFile } = await memberOf(t, 'seq 100000; echo "panic: $WORD"; exit 2');
  await pod.connect(t.signal);
  assert.equal(readFileSync(logFile, "utf8"), "", "the log exists before any output");
  await supervisor.start();
  await eventually(() => supervisor.hasCrashed);
  assert.equal(events.at(-1), "2 planned false crashed true");
  assert.ok(readFileSync(logFile, "utf8").endsWith("\n100000\npanic: boom\n"));
});

for (const cause of ["was evicted or deleted", "was lost"])
  test(`a pod that ${cause} is reported as such, and its server's end is no exit`, async (t) => {
    const { pod, supervisor, events, terminating, accepted, served } = await memberOf(t, "exec sleep 60");
    await pod.connect(t.signal);
    await supervisor.start();
    const pid = supervisor.pid ?? assert.fail();
    if (cause === "was lost") (await accepted).destroy();
    else terminating.abort();
    await served;
    await pod.confirm();
    await supervisor.start();
    assert.deepEqual(events, ["started", `pod n1 ${cause}`]);
    assert.deepEqual([supervisor.hasCrashed, supervisor.pid, processStart(pid)], [false, null, null]);
  });
