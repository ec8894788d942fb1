import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readSuiteHistory } from "../../../../src/harness/history/suite-history.ts";
import { tooMany } from "../../../../src/harness/series/suite/retention.ts";
import { PuppetNights, suiteOf } from "./puppet.ts";

test("the oldest of what is too much goes: failures of one kind, and whatever goes past the size", () => {
  const run = (path: string, bytes: number, kind: string | null) => ({ path, bytes, kind });
  const runs = [run("a", 1, "x"), run("b", 1, "x"), run("c", 1, null), run("d", 1, "y"), run("e", 1, "x")];
  const keep = { suiteRuns: 9, failuresPerKind: 2, totalBytes: 100 };
  assert.deepEqual(tooMany(runs, keep), ["a"]);
  assert.deepEqual(tooMany(runs, { ...keep, totalBytes: 2 }), ["c", "b", "a"]);
  assert.deepEqual(tooMany([], keep), []);
});

test("folders of old nights go, what was broken stays for a while, and the history has every line", async (t) => {
  const place = new PuppetNights();
  t.after(() => place.remove());
  const text = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { nights: 3, failedOfAKind: 2 }\n";
  const suite = await suiteOf(text);
  const names: string[] = [];
  for (let i = 0; i < 5; i++)
    names.push((await place.night(suite, () => ({ exitCode: 2, headline: "Stale", broken: ["watch"] }))).night);
  assert.deepEqual(
    readSuiteHistory(place.reports).suiteRuns.map(({ night }) => night),
    names,
  );
  const folders = readdirSync(place.reports).filter((name) => names.includes(name));
  assert.deepEqual(folders.sort(), names.slice(2).sort());
  const pages = names.map((name, i) => existsSync(join(place.reports, name, `run-${i + 1}`, "report.html")));
  assert.deepEqual(pages, [false, false, false, true, true]);
});
