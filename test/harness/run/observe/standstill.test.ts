/** Tests the detection of members whose revisions have permanently diverged. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Standstill } from "../../../../src/harness/run/observe/standstill.ts";

const MEMBERS = ["n1", "n2", "n3"];

test("a member is permanently behind only if it has the same applied index and a lower revision for 2 s", async () => {
  let applied: Record<string, number | null> = { n1: 7, n2: 7, n3: 7 };
  const standstill = new Standstill({ appliedIndexes: async () => applied });
  const diverged = { n1: 5, n2: 4, n3: 5 };
  assert.deepEqual(await standstill.behind(MEMBERS, diverged, 0), []);
  assert.deepEqual(await standstill.behind(MEMBERS, diverged, 1999), []);
  assert.deepEqual(await standstill.behind(MEMBERS, diverged, 2000), ["n2"]);
  // A changed revision restarts the timer.
  assert.deepEqual(await standstill.behind(MEMBERS, { ...diverged, n2: 3 }, 2100), []);
  // A member with unapplied entries, or one that does not respond, may still catch up.
  applied = { n1: 7, n2: 6, n3: 7 };
  assert.deepEqual(await standstill.behind(MEMBERS, diverged, 3000), []);
  assert.deepEqual(await standstill.behind(MEMBERS, diverged, 9000), []);
  applied = { n1: 7, n2: null, n3: 7 };
  assert.deepEqual(await standstill.behind(MEMBERS, diverged, 10_000), []);
  assert.deepEqual(await standstill.behind(MEMBERS, diverged, 19_000), []);
});
