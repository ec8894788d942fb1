/** What the check of an imported history assumes about the keys' first values. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkKeys } from "../../../../src/harness/checks/imported/check.ts";

test("the key-value model says that its keys start empty", () => {
  const { assumption } = checkKeys({ model: "key-value", keys: new Map() }, null, {});
  assert.equal(assumption, "Assumes that every key starts as the empty string.");
});
