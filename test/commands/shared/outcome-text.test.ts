/** The terminal lines for an outcome's evidence. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { evidenceLines } from "../../../src/commands/shared/outcome-text.ts";
import { about } from "../../../src/harness/model/outcome.ts";

test("every passed check starts with its name, and other evidence does not repeat its subject", () => {
  const lines = evidenceLines([
    { ...about("check", "linearizable"), kind: "pass", summary: "9 operations are linearizable." },
    { ...about("check", "watch"), kind: "pass", summary: "1 watcher." },
    { ...about("threshold", "put.steady.p99 < 1s"), kind: "pass", summary: "put.steady.p99 < 1s: 5 ms" },
    { ...about("check", "lease"), kind: "violation", summary: "Consistency violation (lease): 1 anomaly." },
  ]);
  assert.deepEqual(lines.map(stripVTControlCharacters), [
    "  PASS  linearizable: 9 operations are linearizable.",
    "  PASS  watch: 1 watcher.",
    "  PASS  put.steady.p99 < 1s: 5 ms",
    "  FAIL  Consistency violation (lease): 1 anomaly.",
  ]);
});
