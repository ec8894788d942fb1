/** Tests that the generated sections of the docs are up to date. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ANOMALY_CLASSES } from "../../src/harness/policy/anomaly-classes.ts";
import { WAIVER_NAMES } from "../../src/harness/policy/waivers.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { pages } from "./reference.ts";
import { WAIVER_RULES } from "./waiver-rules.ts";

test("the generated reference is current (to update it: npm run program -- docs/reference)", () => {
  for (const { file, text, wanted } of pages()) assert.equal(text, wanted, file);
});

test("the reference names every class of anomaly and every rule of a check", () => {
  const text = readFileSync("docs/reference/checks.md", "utf8").replace(/\s+/g, " ");
  const names = [...ANOMALY_CLASSES, ...BUILT_IN.checks.flatMap(({ rules = [] }) => rules)];
  assert.deepEqual(
    names.filter((name) => !text.includes(name)),
    [],
  );
});

test("the reference states the rules of every waiver, and of no other", () => {
  assert.deepEqual(Object.keys(WAIVER_RULES).sort(), WAIVER_NAMES.toSorted());
});

test("the reference says how each kind of fault is verified", () => {
  const sections = readFileSync("docs/reference/faults.md", "utf8").split(/^## /m);
  const verification = sections.find((section) => section.startsWith("Verification\n")) ?? "";
  const firstCells = verification.match(/^\| `[^|]+/gm) ?? [];
  const listed = firstCells.flatMap((cell) => cell.match(/[a-z-]+/g) ?? []);
  assert.deepEqual(listed.sort(), BUILT_IN.faults.map(({ name }) => name).sort());
});
