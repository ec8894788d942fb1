/** Tests which release a run with known bugs recommends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fixSteps } from "../../../src/harness/report/run/verdict-head.ts";

test("the next step names the release that has every fix", () => {
  const affecting = ["3.6.9", "3.6.14", null, "3.6.11"].map((fixedIn) => ({ isAffected: true, fixedIn }));
  const knownBugs = [...affecting, { isAffected: false, fixedIn: "3.7.1" }];
  assert.deepEqual(fixSteps({ knownBugs } as never), [{ text: "Run the plan on etcd 3.6.14 to confirm the fixes." }]);
});
