/** Tests that a run whose disk fills up loses its files but still reports its verdict. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { toWriteError } from "../../../src/harness/run/write-error.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { FAULTLINE, Workspace } from "../../support/faultline.ts";
import { ANY, patternOf, reasonsOf } from "../../support/shown.ts";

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

/** Runs faultline under a file size limit of `kilobytes`, against a member without that limit. */
async function runWithin(context: TestContext, kilobytes: number, command = ["run", place.plan], exitCode = 69) {
  const [clientPort] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort: clientPort as number });
  server.start();
  await server.ready();
  const args = [...command, "--out", place.reports, "--target", `endpoints=${server.endpoint}`];
  const limited = ["-c", `ulimit -f ${kilobytes} && exec "$@"`, "bash", process.execPath, FAULTLINE, ...args];
  const program = spawn("bash", limited, { stdio: ["ignore", "pipe", "pipe"] });
  context.after(() => program.kill("SIGKILL"));
  const ended = new Promise((resolve) => program.on("close", resolve));
  const [stdout, stderr] = await Promise.all([text(program.stdout), text(program.stderr)]);
  assert.equal(await ended, exitCode, stderr + stdout);
  return { stdout, stderr };
}

const FULL = Object.assign(new Error(`EFBIG${ANY}`), { syscall: "write" });
test("if the disk fills up during the load, the run continues and reports its verdict", async (t) => {
  // Leave room for the files that are written before the history.
  const { stderr } = await runWithin(t, 110);
  const passed = { outcome: { status: "PASS", reasons: [] }, headline: `${ANY}linearizable` };
  const error = patternOf(toWriteError(FULL, ANY, passed).message).exec(stderr) ?? assert.fail(stderr);
  assert.match(stderr.slice(0, error.index), /EFBIG/, "the progress tells of the lost history when it happens");
});

test("if the disk is full from the start, the run fails with a one-line error", async (t) => {
  const { stderr } = await runWithin(t, 8);
  assert.match(stderr.trimEnd().split("\n").at(-1), patternOf(toWriteError(FULL, ANY, null).message));
});

const failing = join(place.folder, "failing.yaml");
writeFileSync(failing, `${readFileSync(place.plan, "utf8")}thresholds: ["member.run.memory < 1MiB"]\n`);
const kindsIn = (stdout: string): readonly string[] => reasonsOf(JSON.parse(stdout).outcome);

test("a missed threshold stays a FAIL if its run cannot be saved", async (t) => {
  const { stdout } = await runWithin(t, 110, ["run", failing, "--json"], 1);
  assert.deepEqual(kindsIn(stdout), ["threshold", "environment"]);
});

test("a series keeps that FAIL, and ends", async (t) => {
  const { stdout } = await runWithin(t, 110, ["run", failing, "--repeat", "3", "--json"], 1);
  assert.equal(kindsIn(stdout)[0], "threshold");
  assert.equal(JSON.parse(stdout).runs.length, 1);
});

test("a suite keeps that FAIL, and ends so that it can be resumed", async (t) => {
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(suite, "name: full\nbudget: 5m\nmustFail: null\nplans: [failing.yaml, small.yaml]\n");
  const { stdout } = await runWithin(t, 110, ["suite", suite, "--json"], 1);
  assert.deepEqual(kindsIn(stdout), ["threshold", "environment", "no-result"]);
  assert.equal(JSON.parse(stdout).runs[1].outcome, "skipped");
  assert.equal(existsSync(join(place.reports, "history.jsonl")), false);
});
