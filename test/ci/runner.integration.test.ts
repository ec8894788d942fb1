/** The step runner of .ci/run and .ci/nightly, on scripts with tiny steps. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { removeOnExit } from "../support/resources.ts";

/** Writes a script whose steps are given as `"NAME LIMIT": BODY`. Its step `build` fails if `broken` exists. */
function scriptWith(steps: Record<string, string>, settings = "") {
  const folder = mkdtempSync(join(tmpdir(), "faultline-steps-"));
  removeOnExit(folder);
  const declarations = Object.entries({ "build 1m": "[ ! -e broken ]", ...steps }).map(
    ([head, body]) => `step ${head} text\nstep_${head.split(" ")[0]}() {\n${body}\n}`,
  );
  const lines = [`. '${resolve(".ci/runner")}'`, settings, ...declarations, 'run_steps "$@"'];
  writeFileSync(join(folder, "ci"), lines.join("\n"));
  const run = (...args: string[]) => {
    const env = { PATH: process.env["PATH"], TMPDIR: folder };
    // This returns only when no process holds the output open, so it also shows that a step leaves none behind.
    const options = { cwd: folder, env, encoding: "utf8", timeout: 120_000 } as const;
    const { status, stdout, stderr, error } = spawnSync("bash", ["ci", ...args], options);
    assert.ifError(error);
    const rows = [...stdout.matchAll(/^(\w+) +([A-Z-]+) +\d+:\d\d +\d+$/gm)].map(
      ([, name, result]) => `${name} ${result}`,
    );
    return { status, stdout, stderr, table: rows.join(", ") };
  };
  return { run, touch: (name: string) => writeFileSync(join(folder, name), "") };
}

test("a failure does not stop later steps, and --failed repeats a step until it has passed", () => {
  const { run, touch } = scriptWith({ "first 1m": "[ -e fixed ]; true", "second 1m": "true" });
  assert.equal(run("--failed").status, 64);
  const whole = run();
  assert.deepEqual([whole.status, whole.table], [1, "build PASS, first FAIL, second PASS"]);
  const chosen = run("second");
  assert.deepEqual([chosen.status, chosen.table], [0, "build PASS, second PASS"]);
  touch("fixed");
  assert.equal(run("--failed").table, "build PASS, first PASS");
  assert.equal(run("--failed").stdout, "No step has failed.\n");
  touch("broken");
  const unbuilt = run();
  assert.deepEqual([unbuilt.status, unbuilt.table], [1, "build FAIL, first NOT-RUN, second NOT-RUN"]);
});

test("a failed case fails its step, whatever follows it", () => {
  const { stdout, table } = scriptWith({
    "early 1m": "half() { false; true; }; check half; check echo went on",
    "code 1m": "expect 2 true",
    "skipped 1m": "check false; skip_step late",
    "expected 1m": "expect 1 false",
  }).run();
  assert.equal(table, "build PASS, early FAIL, code FAIL, skipped FAIL, expected PASS");
  assert.match(stdout, /^went on$/m);
  assert.match(stdout, /^code failed; see .*\n {2}FAILED with exit code 0, expected 2: true$/m);
});

test("the summary has a command to paste for a case that failed or hung", () => {
  const functions = 'half() { printf "half a line"; false; }; text_of_half() { command_text whole "$@"; }';
  const steps = { "fails 1m": "check half 'two words' ''", "hangs 1s": "echo '$ first'; echo '$ second'; sleep 600" };
  const { stdout } = scriptWith(steps, functions).run();
  assert.match(stdout, /^fails failed; see \/.*\n {2}FAILED .*: whole two\\ words ''$/m);
  assert.match(stdout, /^hangs failed; see .*\n {2}its last case was: second$/m);
});

test("the summary quotes the error of a failed test", () => {
  const failingTest = `echo 'require("node:test")("adds", () => { throw new Error("off by one"); })' >adds.cjs`;
  const { stdout } = scriptWith({
    "unit 1m": `${failingTest}; '${process.execPath}' --test --test-reporter=spec adds.cjs`,
  }).run();
  const summary = stdout.slice(stdout.indexOf("unit failed; see"));
  assert.match(summary, /^ {2}\| ✖ adds .*\n {2}\| +Error: off by one$/m);
  assert.doesNotMatch(summary, /^ {2}\| +at /m);
});

test("the summary counts skipped steps, parts and tests, with their reasons", () => {
  const skippedTest = `'${process.execPath}' --test-reporter=spec -e 'require("node:test")("x", { skip: "no Go" })'`;
  const { status, stdout } = scriptWith({
    "whole 1m": "skip_step needs root; false",
    "part 1m": `skip no Go; ${skippedTest}`,
  }).run();
  assert.equal(status, 0);
  assert.match(stdout, /^whole skipped 1: needs root\npart skipped 2: no Go$/m);
  assert.match(stdout, /^whole +SKIP +\S+ +1\npart +PASS +\S+ +2$/m);
});

test("a step ends at its limit even if it ignores SIGTERM, and no step leaves a process", () => {
  const steps = { "hangs 1s": "trap '' TERM; sleep 600", "leaks 1m": "sleep 600 &" };
  const { status, table } = scriptWith(steps, "grace_seconds=1").run();
  assert.deepEqual([status, table], [1, "build PASS, hangs TIMEOUT, leaks PASS"]);
});

test("an interrupt ends the step and the run, with a summary", () => {
  const { status, table } = scriptWith({ "first 5m": "kill -TERM $$; sleep 600", "second 1m": "true" }).run();
  assert.deepEqual([status, table], [130, "build PASS, first INTERRUPTED, second NOT-RUN"]);
});

test("searches share the time that is left, and a step for which none is left fails the run", () => {
  const hours = 'echo "$(((search_seconds + 1800) / 3600)) hours"';
  const { run } = scriptWith({ "small 10%": hours, "large 30%": hours }, "budget_minutes=1; SECONDS=7200");
  // The first search returns at once, so the second gets its time too.
  assert.deepEqual(run("610").stdout.match(/\d+ hours/g), ["2 hours", "8 hours"]);
  const late = run("120");
  assert.deepEqual([late.status, late.table], [1, "build NOT-RUN, small NOT-RUN, large NOT-RUN"]);
});

test("a short pass runs one case of a list or a search", () => {
  const { run } = scriptWith({ "list 1m": "cases a b", "search 1%": "repeat echo seed FRESH" }, "budget_minutes=60");
  assert.match(run("list").stdout, /^a b$/m);
  const { stdout } = run("--short");
  assert.match(stdout, /^a$/m);
  assert.equal(stdout.match(/^seed \d+$/gm)?.length, 1);
});

test("each step of the real scripts has a function, and each function is a step", () => {
  for (const path of [".ci/run", ".ci/nightly"]) {
    const listed = spawnSync("bash", [path, "--list"], { encoding: "utf8" }).stdout.match(/^\S+/gm);
    const functions = readFileSync(path, "utf8").match(/(?<=^step_)\w+/gm) ?? [];
    assert.deepEqual(listed, ["build", ...functions.map((name) => name.replaceAll("_", "-"))]);
    assert.equal(spawnSync("bash", [path, "misspelt"]).status, 64);
  }
});

test("the GitHub workflow has a job for each step of .ci/run", () => {
  const listed = spawnSync("bash", [".ci/run", "--list"], { encoding: "utf8" }).stdout.match(/^\S+/gm);
  const { matrix } = parse(readFileSync(".github/workflows/ci.yml", "utf8")).jobs.step.strategy;
  assert.deepEqual(["build", ...matrix.step], listed);
});
