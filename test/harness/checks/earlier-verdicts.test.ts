/**
 * Regression fixture: histories of correct and faulty stores, with the verdicts that the object-based checks of commit
 * 08f503c gave. The columnar checks must reach the same verdicts with the same findings, apart from wording.
 */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import type { RunRecords } from "../../../src/harness/checks/kind.ts";
import { type RunChecksOptions, runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { withoutProse } from "./without-prose.ts";

interface Fixture {
  readonly records: RunRecords;
  readonly options: Omit<RunChecksOptions, "nowMs">;
  readonly verdict: Verdict;
}

test("stored histories get the verdicts and findings that an earlier implementation gave", () => {
  const lines = gunzipSync(readFileSync("test/harness/checks/earlier-verdicts.jsonl.gz"))
    .toString()
    .trimEnd()
    .split("\n");
  const found = new Set<string>();
  for (const line of lines) {
    const { records, options, verdict: stored }: Fixture = JSON.parse(line);
    const verdict = withoutProse(stored);
    const now = runChecks(records, { ...options, nowMs: () => 0 });
    // A verdict and its checks may gain fields.
    const written = withoutProse(now);
    const checks = verdict.checks.map((check, i) => ({ ...written.checks[i], ...check }));
    deepEqual({ ...written, ...verdict, checks }, written);
    for (const { check, verdict: kind } of now.checks) found.add(`${check} ${kind}`);
  }
  for (const check of ["linearizable", "serializable", "watch", "converged", "lists"])
    for (const kind of ["valid", "invalid"]) equal(found.has(`${check} ${kind}`), true, `${check} ${kind}`);
});
