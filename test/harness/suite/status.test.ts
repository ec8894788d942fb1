/** The status line of a suite run, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fakeSuiteRunner, suiteOf } from "./fake-runner.ts";

const HUNT = "name: mine\nbudget: 60m\ntargets: [ts]\nmustFail: null\nhunts: [{ budget: 40m }]\n";

for (const [name, text, atStart, atEnd] of [
  ["its entries", HUNT, 40, 10],
  ["the budget, if a search fills it", `${HUNT}search: [faults]`, 60, 30],
])
  test(`during a run, a suite counts down the time left of ${name}`, async (t) => {
    const fake = fakeSuiteRunner(t);
    fake.spendsBudget = true;
    await fake.run(await suiteOf(text), () => ({ tookMs: 30 * 60_000 }));
    assert.deepEqual(fake.statuses.slice(0, 2), [
      `1 of 1, ${atStart} min left: hunt on ts: started`,
      `1 of 1, ${atEnd} min left: hunt on ts: ended`,
    ]);
  });
