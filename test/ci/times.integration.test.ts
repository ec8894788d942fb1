/** The CPU time that test/run.ts records for each file, and what test/times.ts makes of it. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { CPU_BUDGETS } from "../support/runner/budgets.ts";
import { readSlowFiles, TIMES_FOLDER } from "../support/runner/times.ts";
import { PASSES, run } from "./project.ts";

/** Uses a second of CPU time, however long the machine takes to give it. */
const BURNS =
  "const since = process.cpuUsage(); while (process.cpuUsage(since).user + process.cpuUsage(since).system < 1e6);";

const timesFile = (cwd: string, tier: string) => join(cwd, TIMES_FOLDER, `${tier}.tsv`);

function cpuSecondsIn(cwd: string, tier: string): Record<string, number> {
  const rows = [...readFileSync(timesFile(cwd, tier), "utf8").matchAll(/^\S+\t(\S+)\ttest\/(\w+)/gm)];
  return Object.fromEntries(rows.map(([, seconds, name]) => [name, Number(seconds)]));
}

function times(cwd: string, ...args: string[]) {
  return spawnSync(process.execPath, [resolve("dist/test/times.js"), ...args], { cwd, encoding: "utf8" });
}

test("a file in a shared process gets its own CPU time, and not that of the files before it", () => {
  const { cwd } = run({ a: PASSES, b: `test("burns", () => { ${BURNS} });`, c: PASSES });
  const { a, b, c } = cpuSecondsIn(cwd, "unit");
  assert.ok(b >= 0.9 && a < b && c < b / 2, JSON.stringify({ a, b, c }));
});

test("a file's CPU time includes that of its descendants", { skip: !existsSync("/proc/self") && "needs /proc" }, () => {
  const grandchild = `require("node:child_process").execFileSync(process.execPath, ["-e", "${BURNS}"])`;
  const parent = `test("waits", () => { execFileSync(process.execPath, ["-e", ${JSON.stringify(grandchild)}]); });`;
  const { cwd } = run({ "a.e2e": parent, "b.integration": PASSES }, ["integration", "e2e"]);
  assert.ok(cpuSecondsIn(cwd, "e2e").a >= 1 + cpuSecondsIn(cwd, "integration").b / 2);
});

test("only a run of whole tiers is recorded", () => {
  for (const args of [["test"], ["unit", "test"], ["unit", "--test-name-pattern=passes"]])
    assert.ok(!existsSync(timesFile(run({ a: PASSES }, args).cwd, "unit")), args.join(" "));
});

/** A project whose tier `e2e` has exceeded its budget by 7 s, and whose tier `integration` has just kept its own. */
function recorded(): string {
  const { cwd } = run({ a: PASSES });
  const write = (tier: string, ...rows: string[]) => writeFileSync(timesFile(cwd, tier), ["head", ...rows].join("\n"));
  write("e2e", "30\t1\tidle", `20\t${CPU_BUDGETS.e2e}\tdear`, "9\t4\tsecond", "5\t2\tthird");
  write("integration", `25\t${CPU_BUDGETS.integration}\tonly`);
  return cwd;
}

test("the report has each tier's total, its budget and its three most expensive files, and an excess only warns", () => {
  const { status, stdout } = times(recorded());
  const budget = CPU_BUDGETS.e2e;
  assert.equal(status, 0);
  assert.match(
    stdout,
    new RegExp(`^e2e +${budget + 7} s +${budget} s +${budget} s +dear\n +4 s +second\n +2 s +third\n`, "m"),
  );
  assert.doesNotMatch(stdout, /idle/);
  assert.deepEqual(stdout.match(/^warning: .*/gm), ["warning: the tier e2e exceeds its budget of CPU time by 7 s"]);
});

test("the report leaves out the tiers of an earlier run", () => {
  const cwd = recorded();
  utimesSync(timesFile(cwd, "e2e"), 0, 0);
  const { stdout } = times(cwd, "--since", "package.json");
  assert.deepEqual(stdout.match(/^\w+/gm), ["tier", "unit", "integration"]);
});

test("the list of slow files is renewed from the elapsed times of both tiers", () => {
  const cwd = recorded();
  assert.equal(times(cwd, "--slow-files").status, 0);
  assert.equal(readFileSync(join(cwd, "test/slow-files.txt"), "utf8"), "idle\nonly\ndear\n");
  assert.equal(times(run({ a: PASSES }).cwd, "--slow-files").status, 64);
});

test("every file in the project's list of slow files exists", () => {
  const files = readSlowFiles();
  assert.ok(files.length > 0);
  assert.deepEqual(
    files.filter((file) => !existsSync(file)),
    [],
  );
});
