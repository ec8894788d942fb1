/** `sim --target`, and the suite's entry that runs it, with a fake build wherever a real one would take seconds. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { shellWords } from "../../../src/base/shell-word.ts";
import { PACKAGE_FOLDER } from "../../../src/harness/host/package.ts";
import { processStart } from "../../../src/harness/host/pid.ts";
import { eventually } from "../../support/etcd-server.ts";
import { Faultline, faultline } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { FakeBuild } from "./fake-build.ts";

// The commands below inherit them, as they would in one job of a parallel pipeline.
Object.assign(process.env, { CI_NODE_INDEX: "9", CI_NODE_TOTAL: "9" });

async function json(...args: readonly string[]) {
  const { code, stdout, stderr } = await faultline(...args, "--json");
  return { code, stderr, ...JSON.parse(stdout) };
}

/** The arguments of a printed command. */
function argumentsOf(command: string): readonly string[] {
  const words = shellWords(command);
  return words.slice(words.indexOf("sim"));
}

function suiteOf(seeds: number): { readonly folder: string; readonly args: readonly string[] } {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "s.yaml"), `{ name: s, budget: 2h, mustFail: null, simulation: { seeds: ${seeds} } }`);
  return { folder, args: ["suite", join(folder, "s.yaml"), "--out", join(folder, "reports")] };
}

test("a shard without a seed does not pass", async () => {
  const { code, seeds } = await json("sim", "--seeds", "2");
  assert.deepEqual([code, seeds], [3, 0]);
});

test("a real build's simulator passes, and its trace arrives", async () => {
  const { code, stdout } = await faultline("sim", "--target", `ts=${PACKAGE_FOLDER}`, "--seed", "1", "--trace");
  assert.equal(code, 0, stdout);
  assert.ok(stdout.split("\n").length > 100);
});

nightlyTest("the printed commands shrink and trace a failure of another build", async () => {
  const target = `ts=${PACKAGE_FOLDER}`;
  const found = await json("sim", "--target", target, "--seeds", "50", "--shard", "1/1", "--mutant", "read-locally");
  const shrunk = await json(...argumentsOf(found.failures[0].repeat), "--shrink");
  assert.deepEqual(argumentsOf(shrunk.repeat).slice(1, 3), ["--target", target]);
  const { code, stdout } = await faultline(...argumentsOf(shrunk.repeat), "--trace");
  assert.deepEqual([found.code, shrunk.code, code], [2, 2, 2]);
  assert.match(stdout, /FAILURE/);
});

test("a simulator that refuses, crashes or leaves out a seed is inconclusive", async () => {
  for (const [code, reason] of [
    ['console.error("unknown option --shard"); process.exit(64)', /--shard/],
    ['throw new RangeError("lost")', /RangeError: lost/],
    ["report.seeds = 0", / 0 /],
    ["report.seeds = 1", / 1 /],
    ["delete report.failures", /1 to 2/],
    ["process.exitCode = 3", / 3 /],
  ] as const) {
    const result = await json("sim", "--target", new FakeBuild(code).target, "--seeds", "2", "--shard", "1/1");
    assert.deepEqual([result.code, result.outcome.status], [3, "INCONCLUSIVE"], code);
    assert.match(result.whyUnfinished, reason);
  }
});

test("a schedule that the build refuses is a usage error", async () => {
  const { target } = new FakeBuild('console.error("seed 5 has no fault 9999"); process.exit(64)');
  const { code, stderr } = await faultline("sim", "--target", target, "--seed", "5", "--schedule", "faults=9999");
  assert.equal(code, 64);
  assert.match(stderr, /has no fault 9999/);
});

for (const [signal, exitCode] of [
  ["SIGTERM", 143],
  ["SIGKILL", null],
] as const)
  test(`after ${signal}, the build's simulator is gone`, async () => {
    const { target } = new FakeBuild('console.error("   0.1s pid " + process.pid); for (;;);');
    const command = new Faultline(["sim", "--target", target, "--seeds", "2", "--shard", "1/1"]);
    await command.waitForStderr(/pid \d+\n/);
    const pid = Number(/pid (\d+)/.exec(command.progress)[1]);
    command.process.kill(signal);
    assert.equal((await command.ended).code, exitCode);
    await eventually(() => processStart(pid) === null, "the simulator has ended");
  });

test("a suite runs all seeds with the options of 0.10.0, but never to list them, nor on the previous build", async () => {
  const [build, previous] = [new FakeBuild(), new FakeBuild()];
  const { folder, args } = suiteOf(5);
  writeFileSync(args[1], readFileSync(args[1], "utf8").replace("name: s", `name: s, against: ${previous.target}`));
  assert.equal((await faultline(...args, "--target", build.target, "--list")).code, 0);
  assert.equal((await faultline("validate", join(folder, "s.yaml"), "--target", build.target)).code, 0);
  assert.deepEqual(build.calls, []);
  const { code, runs } = await json(...args, "--target", build.target);
  assert.deepEqual([code, runs[0].outcome, runs[0].build.version], [0, "passed", "0.10.0"]);
  assert.deepEqual([build.calls, previous.calls], [["sim --seeds 5 --base 1 --shard 1/1 --json"], []]);
});

test("a failing seed ends the entry early, and every output has the command that shrinks it", async () => {
  const build = new FakeBuild("fail(4); fail(5)");
  const { folder, args } = suiteOf(10_000);
  const [junit, markdown] = [join(folder, "junit.xml"), join(folder, "result.md")];
  const { code, stdout, stderr } = await faultline(
    ...[...args, "--target", build.target, "--junit", junit, "--markdown", markdown],
  );
  assert.deepEqual([code, build.calls.length], [2, 1]);
  assert.match(stdout, /2 of \d+ seeds failed/);
  const files = [junit, markdown, join(folder, "reports/index.html"), join(folder, "reports/history.jsonl")];
  for (const text of [stdout, stderr, ...files.map((file) => readFileSync(file, "utf8"))]) {
    assert.ok(text.includes(` sim --target ${build.target} --seed 4 --shrink`), text);
    assert.ok(!text.includes("sim --seed 4"), text);
  }
});
