/**
 * Histories of right and of broken stores, with the verdicts that the checks gave when they still held every record as an object (commit
 * 08f503c): the same history has the same verdict, word for word.
 */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import type { RunRecords } from "../../../src/harness/checks/kind.ts";
import { type RunChecksOptions, runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";

interface Judged {
  readonly records: RunRecords;
  readonly options: Omit<RunChecksOptions, "nowMs">;
  readonly verdict: Verdict;
}

test("what was judged before is judged alike", () => {
  const lines = gunzipSync(readFileSync("test/harness/checks/judged-before.jsonl.gz")).toString().trimEnd().split("\n");
  const found = new Set<string>();
  for (const line of lines) {
    const { records, options, verdict }: Judged = JSON.parse(line);
    const now = runChecks(records, { ...options, nowMs: () => 0 });
    // A verdict and its checks may gain fields.
    const written: Verdict = JSON.parse(JSON.stringify(now));
    const checks = verdict.checks.map((check, i) => ({ ...written.checks[i], ...check }));
    deepEqual({ ...written, ...verdict, checks }, written);
    for (const { check, verdict: kind } of now.checks) found.add(`${check} ${kind}`);
  }
  for (const check of ["linearizable", "serializable", "watch", "converged", "lists"])
    for (const kind of ["valid", "invalid"]) equal(found.has(`${check} ${kind}`), true, `${check} ${kind}`);
});
