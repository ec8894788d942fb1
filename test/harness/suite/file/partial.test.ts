/** A run of chosen entries. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { withOnly } from "../../../../src/harness/suite/file/partial.ts";
import { mergeFolders } from "../../../../src/harness/suite/folder/merge-folders.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const SUITE = await suiteOf("{ name: own, budget: 5m, plans: [steady, { plan: short, optional: true }] }");

test("a partial run has only its entries, cannot pass, and cannot be merged into a pass", async (t) => {
  const fake = fakeSuiteRunner(t);
  const { only, runs, exitCode, headline } = await fake.run(withOnly(SUITE, ["short"]), () => ({}));
  assert.deepEqual([only, runs.map(({ plan }) => plan), exitCode], [["short"], ["short"], 3]);
  assert.equal(headline, "A partial run (only short) does not count as the whole suite; 1 of 1 passed");
  assert.throws(
    () => mergeFolders([fake.reports], join(fake.reports, "merged"), Infinity, readSuiteHistory),
    /is partial/,
  );
});

test("a partial run fails as any other", async (t) => {
  const failing = () => ({ exitCode: 2, broken: ["watch"] });
  assert.equal((await fakeSuiteRunner(t).run(withOnly(SUITE, ["steady"]), failing)).exitCode, 2);
});

test("a chosen entry is not optional, and a misspelt one is refused", () => {
  assert.equal(withOnly(SUITE, ["short"]).entries[0].isOptional, undefined);
  assert.throws(() => withOnly(SUITE, ["stedy"]), /no entry "stedy" \(steady, short\); did you mean steady\?/);
});
