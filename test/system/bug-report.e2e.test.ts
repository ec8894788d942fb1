/** The way from a failure to a maintainer: `run`, `shrink`, `pack`, and a run from that pack in an empty folder. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { parse } from "yaml";
import { followedName } from "../../src/harness/model/failure.ts";
import { recordedTrial } from "../../src/harness/reproduce/trials/runner.ts";
import { modificationsOf } from "../../src/harness/targets/modifications.ts";
import { FAULTLINE, Workspace } from "../support/faultline.ts";
import { nightlyTest } from "../support/nightly.ts";

/** The member throws when it is resumed. */
const CRASH = `
name: crash
members: 1
env:
  NODE_OPTIONS: --import=data:text/javascript,process.on('SIGCONT',function%20plantedBug(){null.term})
clients: { deadline: 30s }
phases:
  - { name: paused, open: { ratePerSecond: 20 }, duration: 500ms, mix: { put: 1 } }
  - { name: needless, open: { ratePerSecond: 20 }, duration: 200ms, mix: { put: 1 } }
faults:
  - { pause: { member: n1 }, phase: paused, at: 100ms, duration: 100ms }
`;

const VIOLATION = `
name: violation
target: mutant:ignore-compares
members: 1
keys: { count: 1 }
clients: { deadline: 30s }
phases:
  - { name: rush, closed: { concurrency: 100 }, duration: 300ms, mix: { update: 1 } }
  - { name: needless, open: { ratePerSecond: 20 }, duration: 3s, mix: { get-serializable: 1 } }
checks: [linearizable]
`;

const OUTAGE = `
name: outage
target: mutant:failing-puts
members: 1
clients: { deadline: 30s }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 2s, mix: { put: 1, get-linearizable: 1 } }
`;

function faultlineInCi(cwd: string, exitCode: number, ...args: readonly string[]): string {
  const env = { ...process.env, NO_COLOR: "1", CI: "true", GITHUB_ACTIONS: "" };
  const { status, stdout, stderr } = spawnSync(process.execPath, [FAULTLINE, ...args], { cwd, env, encoding: "utf8" });
  assert.equal(status, exitCode, stdout + stderr);
  return stdout;
}

function onlyRunIn(folder: string): string {
  const [run = "", ...others] = readdirSync(join(folder, "reports"));
  assert.deepEqual(others, []);
  return join(folder, "reports", run);
}

/** Takes the plan's failure all the way, with at most `runs` runs to shrink it, and returns the pack. */
function report(t: TestContext, planText: string, exitCode: number, runs: number) {
  const workspace = new Workspace(planText);
  t.after(() => workspace.remove());
  const { folder } = workspace;
  const advice = faultlineInCi(folder, exitCode, "run", workspace.plan, "--seed", "1", "--trust");
  assert.match(advice, / shrink reports\/\S+\/pack\.yaml --trust$/m);
  const run = onlyRunIn(folder);
  const original = readFileSync(join(run, "pack.yaml"), "utf8");

  const shrunk = JSON.parse(faultlineInCi(folder, 0, "shrink", run, "--runs", `${runs}`, "--json", "--trust"));
  rmSync(`${run}-shrink`, { recursive: true });
  const text = faultlineInCi(folder, 0, "pack");
  assert.equal(readFileSync(join(run, "pack.yaml"), "utf8"), text);
  assert.equal(faultlineInCi(folder, 0, "pack", "--original"), original);
  const { "x-evidence": evidence, seed, ...plan } = parse(text);
  assert.deepEqual({ ...plan, checks: [] }, { ...parse(shrunk.text), checks: [] });
  assert.ok(evidence.run.endsWith(`-${seed}`), evidence.run);
  assert.notEqual(evidence.startedAt, parse(original)["x-evidence"].startedAt);
  assert.match(text, /^#.*etcd-ts/m);

  const empty = join(folder, "maintainer");
  mkdirSync(empty);
  rmSync(workspace.reports, { recursive: true });
  writeFileSync(join(empty, "FILE"), text);
  const command = /`faultline (run FILE[^`]*)`/.exec(text)?.[1] ?? assert.fail(text);
  const consent = /^#.* `(--trust)` /m.exec(text)?.slice(1) ?? [];
  faultlineInCi(empty, exitCode, ...command.split(" "), ...consent);
  assert.ok(recordedTrial(onlyRunIn(empty))?.failures.map(followedName).includes(shrunk.failure));
  return { text, plan, evidence };
}

test("a crash arrives with its stack", (t) => {
  const { text, evidence } = report(t, CRASH, 1, 1);
  assert.match(evidence.crashes[0], /TypeError: .*'term'.*\n +at \S*plantedBug /);
  assert.match(text, /^# +n1 .*\bpause/m);
});

nightlyTest("a violation arrives with its requests, in a smaller plan", (t) => {
  const { text, plan, evidence } = report(t, VIOLATION, 2, 5);
  assert.equal(plan.phases.length, 1);
  assert.ok(evidence.operations.length > 0);
  assert.ok(text.includes(modificationsOf({ kind: "mutant" }, undefined).join()), text);
});

nightlyTest("an outage arrives with its errors, and the logs from its start", (t) => {
  const { evidence } = report(t, OUTAGE, 1, 1);
  assert.match(evidence.outages[0], /\bput .*internal error/);
  assert.ok(evidence.logs.n1.length > 0);
});
