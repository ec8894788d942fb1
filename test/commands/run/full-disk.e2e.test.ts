/** A disk that is full in the middle of a run costs its files, not its verdict. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { FAULTLINE, Workspace } from "../../support/faultline.ts";

// Each put is told to forty watchers: that makes a long history in a short time.
const place = new Workspace(`
name: full
seed: 7
keys: { prefix: full/, count: 20, valueBytes: 32 }
clients: { connectionsPerMember: 2, deadline: 20s, watchersPerMember: 40 }
phases:
  - name: steady
    open: { ratePerSecond: 300 }
    duration: 2s
    mix: { put: 1 }
checks: [linearizable]
`);
after(() => place.remove());

/** A run of a program that alone may write no file longer than so many KB, against a member that has no such limit. */
async function runWithin(context: TestContext, kilobytes: number): Promise<string> {
  const [clientPort] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort: clientPort as number });
  server.start();
  await server.ready();
  const args = ["run", place.plan, "--out", place.reports, "--target", `endpoints=${server.endpoint}`];
  const limited = ["-c", `ulimit -f ${kilobytes} && exec "$@"`, "bash", process.execPath, FAULTLINE, ...args];
  const program = spawn("bash", limited, { stdio: ["ignore", "ignore", "pipe"] });
  context.after(() => program.kill("SIGKILL"));
  const ended = new Promise((resolve) => program.on("close", resolve));
  const said = await text(program.stderr);
  assert.equal(await ended, 69, said);
  return said;
}

test("when the disk is full in the middle the run goes on, and says what it found", async (t) => {
  // Room for what is written before: 100 KB of syncs.
  const said = await runWithin(t, 110);
  assert.match(said, /the history cannot be written any more \(EFBIG.*\); the run goes on and is judged from memory/);
  assert.match(said, /could not be written: EFBIG.*; the run itself: PASS, All checks passed: linearizable/);
});

test("where the disk is full from the start one line says so", async (t) => {
  assert.match(await runWithin(t, 8), /could not be written: EFBIG.*; there is no verdict\n$/);
});
