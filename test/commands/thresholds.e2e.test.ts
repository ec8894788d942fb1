/** `shrink`, `pack` and `fixed` on a run that has only missed a threshold, with real members. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { shellWords } from "../../src/base/shell-word.ts";
import { outsideKillText } from "../../src/harness/model/outside-kills.ts";
import { controlText } from "../../src/harness/reproduce/shrink/threshold.ts";
import { readVerdict } from "../../src/harness/stored/run-files.ts";
import { eventually } from "../support/etcd-server.ts";
import { faultline, Workspace } from "../support/faultline.ts";
import { assertShows, reasonsOf, startOf } from "../support/shown.ts";

/** A serializable read needs no leader, so the share that fails is that of the killed member, on any host. */
const PLAN = `
name: lonely
seed: 1
target: ts
members: 1
clients: { deadline: 30s }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 1500ms, mix: { put: 1, get-serializable: 4 } }
faults:
  - { kill: { member: n1 }, phase: steady, at: 300ms, duration: 1s }
`;
const METRIC = "get-serializable.kill-n1.errors";

// In a CI job, the closing block names the run's pack instead of its folder.
for (const name of ["CI", "GITHUB_ACTIONS", "JENKINS_URL"]) delete process.env[name];

test("a threshold from the command line is followed from the closing block, through the pack, to its fix", {
  timeout: 300_000,
}, async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const failed = await workspace.run("--threshold", `${METRIC} < 70%`).ended;
  assert.equal(failed.code, 1, failed.stdout + failed.stderr);
  const [run = ""] = workspace.runs();
  const pack = join(run, "pack.yaml");
  assert.ok(readFileSync(pack, "utf8").includes(`--check ${METRIC}`));
  const { missed, logs } = parse(readFileSync(pack, "utf8"))["x-evidence"];
  assert.ok(missed.join().startsWith(`${METRIC} < 70%`), missed.join());
  assert.ok(logs.n1.length > 0);
  assert.ok(readFileSync(join(run, "report.html"), "utf8").includes(`--check ${METRIC}`));

  const printed = shellWords(/ (shrink .*)/.exec(failed.stdout)?.[1] ?? "");
  assert.deepEqual(printed, ["shrink", run, "--check", METRIC]);
  const shrunk = await faultline(...printed, "--runs", "2", "--json");
  assert.equal(shrunk.code, 0, shrunk.stderr);
  const { failure, text, runs, plan, threshold: measured } = JSON.parse(shrunk.stdout);
  assert.deepEqual([failure, runs], [`threshold ${METRIC} < 70%`, 2]);
  assert.deepEqual(
    measured.withoutFaults.map(({ text, verdict, value }) => [text, verdict, value]),
    [["get-serializable.steady.errors < 70%", "met", 0]],
  );
  assertShows(text.replaceAll("#", ""), controlText(plan, measured));

  const fix = ["--new-set", "members=3", "--old-rate", "200/200", "--out", workspace.reports];
  const unasked = await faultline("fixed", pack, ...fix);
  assert.equal(unasked.code, 3, unasked.stdout + unasked.stderr);
  assert.ok(unasked.stdout.includes(`--check ${METRIC}`), unasked.stdout);
  const fixed = await faultline("fixed", run, ...fix, "--json");
  assert.equal(fixed.code, 0, fixed.stdout + fixed.stderr);
  const { threshold } = JSON.parse(fixed.stdout);
  assert.deepEqual([threshold.old[0].value >= 0.7, threshold.new[0].value < 0.7], [true, true]);
});

test("the run that shrink keeps has the plan's faults, even if the threshold is also missed without them", {
  timeout: 300_000,
}, async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  // A lower limit on errors keeps every fault in the plan.
  const failed = await workspace.run("--threshold", "get-serializable.run.errors > 99%").ended;
  assert.equal(failed.code, 1, failed.stdout + failed.stderr);
  const [run = ""] = workspace.runs();
  const shrunk = await faultline("shrink", run, "--runs", "2", "--json");
  assert.equal(JSON.parse(shrunk.stdout).threshold.withoutFaults[0].verdict, "missed");
  const [kept = "", ...others] = readdirSync(`${run}-shrink`);
  const { faults } = JSON.parse(readFileSync(join(`${run}-shrink`, kept, "plan.json"), "utf8"));
  assert.deepEqual([faults.length, others], [1, []]);
});

test("a member that is killed from outside is named in the verdict, and shrink does not follow that run's miss", {
  timeout: 120_000,
}, async (t) => {
  const workspace = new Workspace(PLAN.slice(0, PLAN.indexOf("faults:")).replace("1500ms", "4s"));
  t.after(() => workspace.remove());
  const running = workspace.run("--threshold", "get-serializable.run.errors < 1%");
  await running.waitForStderr(startOf("steady"));
  const [run = ""] = workspace.runs();
  const pid = () => /"member-started".*?"pid":(\d+)/.exec(readFileSync(join(run, "unfinished.jsonl"), "utf8"))?.[1];
  await eventually(() => pid() !== undefined, "the start of the member is stored");
  process.kill(Number(pid()), "SIGKILL");
  const { code, stdout, stderr } = await running.ended;
  assert.equal(code, 1, stdout + stderr);
  const block = stdout.slice(stdout.indexOf("VERDICT")).replaceAll(/\s+/g, " ");
  const kill = outsideKillText([{ member: "n1", signal: "SIGKILL" }]);
  const { headline, outcome } = readVerdict(run);
  assert.deepEqual(reasonsOf(outcome), ["threshold"]);
  assertShows(headline, kill);
  assertShows(block, headline, `${kill} (SIGKILL`);
  assert.doesNotMatch(block, / shrink /);
  assertShows(readFileSync(join(run, "report.html"), "utf8"), `${kill} (SIGKILL`);
  const shrunk = await faultline("shrink", run);
  assert.equal(shrunk.code, 64, shrunk.stdout + shrunk.stderr);
  assertShows(shrunk.stderr, "get-serializable.run.errors", kill);
});
