/** Which run folders a suite deletes. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { ConfinedPath } from "../../../../src/harness/stored/confined-path.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { deletionsOf, pruneSuiteRuns } from "../../../../src/harness/suite/folder/retention.ts";
import { FakeSuiteRunner, fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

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
  const { night } = await fake.run(suite, () => ({ exitCode: 2, broken: ["watch"] }));
  const folder = join(fake.reports, night, "run-1");
  truncateSync(join(folder, "data", "wal.gz"), 64_000_000);
  const dense = join(folder, "trial", "data");
  mkdirSync(dense, { recursive: true });
  writeFileSync(join(dense, "db"), randomBytes(2_000_000), { flush: true });
  const logged: string[] = [];
  pruneSuiteRuns(fake.reports, suite, (line) => logged.push(line));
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
  assert.deepEqual(folders.sort(), names.slice(2).sort());
  const pages = names.map((name, i) => existsSync(join(fake.reports, name, `run-${i + 1}`, "report.html")));
  assert.deepEqual(pages, [false, false, false, true, true]);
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
  const third = await fail();
  cpSync(third, `${third}-keep`, { recursive: true });
  const runs = [shrunk, join(fake.reports, "keep/run-2"), `${third}-keep/run-3`, join(await fail(), "run-4")];
  assert.deepEqual(
    runs.filter((run) => !existsSync(join(run, "report.html"))),
    [],
  );
  assert.equal(existsSync(third), false);
});
