/** What a sweep says about the things whose owner it cannot see. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { leftAlone } from "../../../src/harness/host/owner.ts";

test("one line names what was left alone, and why", () => {
  assert.deepEqual(leftAlone("the data in", []), []);
  assert.deepEqual(leftAlone("the data in", ["a", "b"]), [
    "left alone: the data in a, b, whose owner may still be running in another container or on another host",
  ]);
});
