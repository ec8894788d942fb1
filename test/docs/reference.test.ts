/** Tests that the generated sections of the docs are up to date. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { pages } from "./reference.ts";

test("the generated reference of faults, checks and workloads is current (to update it: npm run generate:docs)", () => {
  for (const { file, text, wanted } of pages()) assert.equal(text, wanted, file);
});
