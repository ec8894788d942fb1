import assert from "node:assert/strict";
import { test } from "node:test";
import { Standstill } from "../../../src/harness/run/standstill.ts";

const MEMBERS = ["n1", "n2", "n3"];

test("who has applied what the others have stays behind them, and nobody else does", async () => {
  let applied: Record<string, number | null> = { n1: 7, n2: 7, n3: 7 };
  const standstill = new Standstill({ appliedIndexes: async () => applied });
  const apart = { n1: 5, n2: 4, n3: 5 };
  assert.deepEqual(await standstill.behind(MEMBERS, apart, 0), []);
  assert.deepEqual(await standstill.behind(MEMBERS, apart, 1999), []);
  assert.deepEqual(await standstill.behind(MEMBERS, apart, 2000), ["n2"]);
  // Something came: it has to stand still once more.
  assert.deepEqual(await standstill.behind(MEMBERS, { ...apart, n2: 3 }, 2100), []);
  // One that has still to apply something, or does not say, may catch up.
  applied = { n1: 7, n2: 6, n3: 7 };
  assert.deepEqual(await standstill.behind(MEMBERS, apart, 3000), []);
  assert.deepEqual(await standstill.behind(MEMBERS, apart, 9000), []);
  applied = { n1: 7, n2: null, n3: 7 };
  assert.deepEqual(await standstill.behind(MEMBERS, apart, 10_000), []);
  assert.deepEqual(await standstill.behind(MEMBERS, apart, 19_000), []);
});
