/** Which run folders a suite deletes. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readSuiteHistory } from "../../../src/harness/history/suite-history.ts";
import { runsToDelete } from "../../../src/harness/suite/retention.ts";
import { FakeSuiteRunner, suiteOf } from "./fake-runner.ts";

test("the oldest runs are deleted when a kind of failure or the total size exceeds its limit", () => {
  const run = (path: string, bytes: number, kind: string | null) => ({ path, bytes, kind });
  const runs = [run("a", 1, "x"), run("b", 1, "x"), run("c", 1, null), run("d", 1, "y"), run("e", 1, "x")];
  const keep = { suiteRuns: 9, failuresPerKind: 2, totalBytes: 100 };
  assert.deepEqual(runsToDelete(runs, keep), ["a"]);
  assert.deepEqual(runsToDelete(runs, { ...keep, totalBytes: 2 }), ["c", "b", "a"]);
  assert.deepEqual(runsToDelete([], keep), []);
});

test("old suite runs and repeated failures lose their folders, but stay in the history", async (t) => {
  const fake = new FakeSuiteRunner();
  t.after(() => fake.remove());
  const text = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { nights: 3, failedOfAKind: 2 }\n";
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
