/** Which run folders a suite deletes. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  renameSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { ConfinedPath } from "../../../../src/harness/stored/confined-path.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { compressData, deletionsOf, pruneSuiteRuns } from "../../../../src/harness/suite/folder/retention.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { FakeSuiteRunner, fakeSuiteRunner, type ScriptedResult, suiteOf } from "../fake-runner.ts";

/** A run whose report takes 10 bytes. */
function run(path: string, kind: string | null, parts: Readonly<Record<string, number>> = {}) {
  const bulk = Object.entries(parts).map(([name, bytes]) => ({ name, path: `${path}/${name}` as ConfinedPath, bytes }));
  return { path: path as ConfinedPath, kind, bulk, bytes: bulk.reduce((sum, { bytes }) => sum + bytes, 10) };
}

function deleted(runs: readonly ReturnType<typeof run>[], totalBytes: number): readonly string[] {
  return deletionsOf(runs, { suiteRuns: 9, failuresPerKind: 2, totalBytes })
    .map(({ path }) => path)
    .sort();
}

test("the oldest runs are deleted when a kind of failure or the total size exceeds its limit", () => {
  const runs = [run("a", "x"), run("b", "x"), run("c", null), run("d", "y"), run("e", "x")];
  assert.deepEqual(deleted(runs, 100), ["a"]);
  assert.deepEqual(deleted(runs, 20), ["a", "b", "c"]);
  assert.deepEqual(deleted([], 100), []);
});

test("passes go first, then data, then logs, and the reports of failures last", () => {
  const runs = [run("old", "x", { logs: 10 }), run("new", "y", { data: 10 }), run("pass", null)];
  const order = ["pass", "new/data", "old/logs"];
  for (let count = 0; count <= order.length; count++)
    assert.deepEqual(deleted(runs, 50 - 10 * count), order.slice(0, count).sort());
  assert.deepEqual(deleted(runs, 19), ["new/data", "old", "pass"]);
});

test("a run that alone exceeds the total displaces nothing", () => {
  const older = [run("a", "x", { data: 10 }), run("b", null)];
  assert.deepEqual(deleted([...older, run("huge", "y", { data: 1000 })], 100), ["huge/data"]);
  assert.deepEqual(deleted([...older, { ...run("huge", "y"), bytes: 1000 }], 100), ["huge"]);
});

test("allocated blocks count, also in the runs of a hunt, and each deletion is logged", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { total: 1MB }\n");
  const suiteRun = await fake.run(suite, () => ({ exitCode: 2, broken: ["watch"] }));
  const folder = join(fake.reports, suiteRun.night, "run-1");
  truncateSync(join(folder, "data", "wal.gz"), 64_000_000);
  const dense = join(folder, "trial", "data");
  mkdirSync(dense, { recursive: true });
  writeFileSync(join(dense, "db"), randomBytes(2_000_000), { flush: true });
  const logged: string[] = [];
  pruneSuiteRuns(suiteRun, {
    reportsDir: fake.reports,
    readHistory: readSuiteHistory,
    log: (line) => logged.push(line),
  });
  assert.match(logged.join("\n"), /^deleted \S+\/run-1\/trial\/data \(.*B\) to stay within keep\.total$/);
  assert.deepEqual([dense, join(folder, "data"), join(folder, "report.html")].map(existsSync), [false, true, true]);
});

test("old suite runs and repeated failures lose their folders, but stay in the history", async (t) => {
  const fake = new FakeSuiteRunner();
  t.after(() => fake.remove());
  const text = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { suiteRuns: 3, failuresPerKind: 2 }\n";
  const suite = await suiteOf(text);
  const names: string[] = [];
  for (let i = 0; i < 5; i++)
    names.push((await fake.run(suite, () => ({ exitCode: 2, headline: "Stale", broken: ["watch"] }))).night);
  assert.deepEqual(
    readSuiteHistory(fake.reports).suiteRuns.map(({ night }) => night),
    names,
  );
  const folders = readdirSync(fake.reports).filter((name) => names.includes(name));
  assert.deepEqual(folders.sort(), [names[0], ...names.slice(2)]);
  const pages = names.map((name, i) => existsSync(join(fake.reports, name, `run-${i + 1}`, "report.html")));
  assert.deepEqual(pages, [true, false, false, true, true]);
});

test("a shrunk run and a renamed suite run are spared, and displace no newer failure", async (t) => {
  const fake = fakeSuiteRunner(t);
  const text = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { suiteRuns: 1, failuresPerKind: 1 }\n";
  const suite = await suiteOf(text);
  const fail = async () =>
    join(fake.reports, (await fake.run(suite, () => ({ exitCode: 2, broken: ["watch"] }))).night);
  const shrunk = join(await fail(), "run-1");
  writeFileSync(join(shrunk, "shrunk.yaml"), "name: steady\n");
  renameSync(await fail(), join(fake.reports, "keep"));
  await fake.run(suite, () => ({}));
  const third = await fail();
  cpSync(third, `${third}-keep`, { recursive: true });
  const runs = [shrunk, join(fake.reports, "keep/run-2"), `${third}-keep/run-4`, join(await fail(), "run-5")];
  assert.deepEqual(
    runs.filter((run) => !existsSync(join(run, "report.html"))),
    [],
  );
  await fake.run(suite, () => ({}));
  assert.deepEqual([shrunk, third, `${third}-keep`].map(existsSync), [true, false, true]);
});

const violation = (check: string): ScriptedResult => ({ exitCode: 2, broken: [check] });
const RESULTS: Readonly<Record<string, ScriptedResult>> = {
  ".": {},
  "?": { exitCode: 3 },
  w: violation("watch"),
  l: violation("linearizable"),
  b: { exitCode: 2, broken: ["watch", "linearizable"] },
};

/** The numbers of the runs that have their folders after `nights`, in which each character is one of `RESULTS`. */
async function survivors(t: TestContext, keep: string, nights: readonly string[], list = "plans: [steady]") {
  const fake = fakeSuiteRunner(t);
  fake.spendsBudget = true;
  const suite = await suiteOf(`name: own\nbudget: 10m\nmustFail: null\n${list}\nkeep: { ${keep} }\n`);
  for (const night of nights) {
    const before = fake.ran.length;
    await fake.run(suite, (_, count) => ({
      ...RESULTS[night[count - before - 1] ?? "."],
      // The last run uses up the budget, which ends a search.
      tookMs: count - before === night.length ? 600_000 : 1,
    }));
  }
  assert.equal(fake.ran.length, nights.join("").length);
  return globSync("*/run-*", { cwd: fake.reports })
    .map((path) => Number(path.split("run-")[1]))
    .sort((a, b) => a - b);
}

test("the first run of a failure is spared until its entry passes", async (t) => {
  for (const [keep, nights, expected] of [
    ["failuresPerKind: 1", "wwww", [1, 4]],
    ["suiteRuns: 1", ".wwww", [2, 5]],
    // An undecided suite run ends nothing, and a second failure has a first run of its own.
    ["suiteRuns: 1", "w??w", [1, 4]],
    ["suiteRuns: 1", "wwbbb", [1, 3, 5]],
    ["suiteRuns: 1", "www.", [4]],
    ["failuresPerKind: 1", "ww.www", [3, 4, 6]],
    // Another failure may hide it, but not for longer than `suiteRuns`.
    ["suiteRuns: 2", "wwlw", [1, 3, 4]],
    ["suiteRuns: 2", "wwlll", [3, 4, 5]],
  ] as const)
    assert.deepEqual(await survivors(t, keep, [...nights]), expected, `${keep} ${nights}`);
});

test("a search keeps only its first failed run from an old suite run, whatever its later seeds do", async (t) => {
  const nights = [".wwww", "..ww", ".w.w"];
  assert.deepEqual(await survivors(t, "suiteRuns: 1, failuresPerKind: 2", nights, "search: [steady]"), [2, 11, 13]);
});

test("the first run of a failure counts towards the total", () => {
  const runs = [{ ...run("first", "x", { data: 10 }), isFirst: true }, run("b", "x"), run("c", "x"), run("d", "x")];
  assert.deepEqual(deleted(runs, 40), ["b"]);
  assert.deepEqual(deleted(runs, 30), ["b", "first/data"]);
  assert.deepEqual(deleted(runs, 20), ["b", "first"]);
});

test("compressed data keeps its mode, so that no other user gains access to it", async (t) => {
  const folder = temporaryFolder(t);
  mkdirSync(join(folder, "data"));
  const files = ["own", "shared"].map((name) => join(folder, "data", name));
  for (const [i, file] of files.entries()) writeFileSync(file, "a value", { mode: i === 0 ? 0o600 : 0o666 });
  const modes = files.map((file) => statSync(file).mode);
  await compressData(folder);
  assert.deepEqual(
    files.map((file) => statSync(`${file}.gz`).mode),
    modes,
  );
});
