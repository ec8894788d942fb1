/** The table of pairs stays complete and valid, although only the night runs it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FAULT_KINDS } from "../../../src/harness/faults/catalogue.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { slowTest } from "../../support/effort.ts";
import { DISTURBANCES, planOf, ROWS } from "./table.ts";

test("every kind of fault has a row, except the nemesis, which only injects the others", () => {
  const listed = Object.values(ROWS).map(({ fault }) => Object.keys(fault)[0]);
  const missing = FAULT_KINDS.map(({ name }) => name).filter((name) => !listed.includes(name));
  assert.deepEqual(missing, ["nemesis"]);
});

slowTest("the plan of each pair is valid, unless the table says why the pair cannot work", () => {
  for (const [name, row] of Object.entries(ROWS))
    for (const disturbance of Object.keys(DISTURBANCES).filter((one) => row.cannot?.[one] === undefined)) {
      const text = JSON.stringify(planOf(row, disturbance, "etcd@3.7.5"));
      assert.equal(parsePlan(text, `${name} ${disturbance}`, () => 1, BUILT_IN).faults.length, 2);
    }
});
