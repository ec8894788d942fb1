/**
 * Regression fixture: histories of correct and faulty stores, with the verdicts that the object-based checks of commit
 * 08f503c gave. The checks must reach the same verdicts, and measure the same staleness.
 */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { type RunChecksOptions, runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { RunRecords } from "../../../src/harness/history/run-history.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";

interface Fixture {
  readonly records: RunRecords;
  readonly options: Omit<RunChecksOptions, "nowMs">;
  readonly verdict: Verdict;
}

/** That commit did not measure outdated values. */
const withoutLaterFields = ({ outdated: _outdated, worstAgeNs: _worstAgeNs, ...measured }) => measured;

test("stored histories get the verdicts that an earlier implementation gave", () => {
  const lines = gunzipSync(readFileSync("test/harness/checks/earlier-verdicts.jsonl.gz"))
    .toString()
    .trimEnd()
    .split("\n");
  const found = new Set<string>();
  for (const line of lines) {
    const { records, options, verdict: stored }: Fixture = JSON.parse(line);
    const now = runChecks(records, { ...options, nowMs: () => 0 });
    const essence = ({ verdict, exitCode, staleness, serializableAsLinearizable }: Verdict) =>
      [
        verdict,
        exitCode,
        staleness.map(withoutLaterFields),
        verdict === "invalid" || serializableAsLinearizable,
      ] as const;
    deepEqual(essence(now), essence(stored));
    // A check need not fail for an anomaly that the reference model attributes to another, but one of them must.
    const failed = ({ checks }: Verdict) =>
      checks.filter(({ verdict }) => verdict === "invalid").map(({ check }) => check);
    equal(
      failed(stored).some((check) => failed(now).includes(check)),
      stored.verdict === "invalid",
    );
    for (const { check, verdict: kind } of now.checks) found.add(`${check} ${kind}`);
  }
  for (const check of ["linearizable", "serializable", "watch", "converged", "lists"])
    for (const kind of ["valid", "invalid"]) equal(found.has(`${check} ${kind}`), true, `${check} ${kind}`);
});
