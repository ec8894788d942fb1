/** Tests that a run whose disk fills up loses its files but still reports its verdict. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { FAULTLINE, Workspace } from "../../support/faultline.ts";

// Forty watchers receive each put, which produces a large history quickly.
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

/** Runs faultline under a file size limit of `kilobytes`, against a member without that limit. Returns its stderr. */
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
  const stderr = await text(program.stderr);
  assert.equal(await ended, 69, stderr);
  return stderr;
}

test("if the disk fills up during the load, the run continues and reports its verdict", async (t) => {
  // Leave room for the files that are written before the history.
  const stderr = await runWithin(t, 110);
  assert.match(stderr, /cannot write the history \(EFBIG.*\); the run continues and will be checked from memory/);
  assert.match(stderr, /cannot write to \S+: EFBIG.*; verdict: PASS, All checks passed: linearizable/);
});

test("if the disk is full from the start, the run fails with a one-line error", async (t) => {
  assert.match(await runWithin(t, 8), /cannot write to \S+: EFBIG.*; there is no verdict\n$/);
});
