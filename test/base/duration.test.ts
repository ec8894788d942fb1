/** The duration parser and its error messages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { durationError, parseDurationMs } from "../../src/base/duration.ts";

test("parses Go-style durations, with or without spaces", () => {
  const given: Record<string, number | null> = {
    "5s": 5000,
    "1m30s": 90_000,
    "1.5h": 5_400_000,
    "500ms": 500,
    "0": 0,
    "0s": 0,
    "1.s": 1000,
    ".5s": 500,
    "250us": 0.25,
    "250µs": 0.25,
    "250μs": 0.25,
    "5 s": 5000,
    " 1m 30 s ": 90_000,
    "": null,
    " ": null,
    "5": null,
    s: null,
    s5: null,
    "-1s": null,
    "1s2": null,
    "1,5s": null,
    "1.5.5s": null,
    "5S": null,
    "5min": null,
    [`${"9".repeat(400)}h`]: null,
  };
  for (const [text, ms] of Object.entries(given)) assert.equal(parseDurationMs(text), ms, `"${text}"`);
});

test("the error for an invalid duration suggests a fix", () => {
  assert.equal(durationError("5"), '"5" is not a duration: add the unit, 5s or 5ms');
  assert.equal(durationError("5 min"), '"5 min" is not a duration: write 500ms, 1.5s or 1m30s');
});

test("long input is parsed without catastrophic backtracking", () => {
  for (const unit of ["1", " ", "1s", ".", "1."]) assert.equal(parseDurationMs(`${unit.repeat(1_000_000)}x`), null);
});
