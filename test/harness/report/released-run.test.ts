/**
 * Compatibility: a run folder from release 0.1.0 (commit f09421d), with every record type it had, can be reported and
 * re-checked.
 */

import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { legendOf, textOf } from "./pages.ts";

const RELEASED = "test/harness/report/released-run";
const folder = temporaryFolder();

test("a released run's report is rendered from its unmodified files", async () => {
  cpSync(RELEASED, folder, { recursive: true });
  const page = readFileSync(await writeReport(folder), "utf8");
  const verdict = readVerdict(RELEASED);
  assert.equal(verdict.checks.length, 6);
  for (const text of [
    "All consistency checks passed. No violation in",
    ...verdict.checks.map((check) => check.summary),
  ])
    assert.ok(page.includes(text), `the report contains: ${text}`);
  for (const id of ["throughput", "latency-p50", "errors"]) assert.notDeepEqual(legendOf(page, id), [], id);
  assert.match(
    textOf(page),
    /Error rate [\d.]+ % .* by an earlier release.* during faults recovery throughput [\d,.]+\/s/,
  );
});

slowTest("re-checking a released run gives the same verdict for every check", async () => {
  cpSync(RELEASED, folder, { recursive: true });
  const [now, then] = [await checkRunFolder(folder, BUILT_IN), readVerdict(RELEASED)];
  const kinds = ({ checks }: typeof now) => checks.map(({ check, verdict }) => `${check} ${verdict}`);
  assert.deepEqual(kinds(now), kinds(then));
  const releasedFields = now.staleness.map(({ outdated: _outdated, worstAgeNs: _worstAgeNs, ...fields }) => fields);
  assert.deepEqual(releasedFields, then.staleness);
  assert.equal(now.exitCode, 0);
});
