/** A run's folder that release 0.1.0 wrote (commit f09421d), with every kind of record that it knew, opens whole. */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readVerdict } from "../../../src/harness/history/run-files.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { writeReport } from "../../../src/harness/report/write.ts";
import { checkRunFolder } from "../../../src/harness/run/evaluate.ts";

const RELEASED = "test/harness/report/released-run";
const folder = mkdtempSync(join(tmpdir(), "faultline-released-"));
after(() => rmSync(folder, { recursive: true, force: true }));

test("a released run's page is drawn from its files as they are", async () => {
  cpSync(RELEASED, folder, { recursive: true });
  const page = readFileSync(await writeReport(folder), "utf8");
  const verdict = readVerdict(RELEASED);
  assert.equal(verdict.checks.length, 6);
  for (const text of [verdict.headline, ...verdict.checks.map((check) => check.summary)])
    assert.ok(page.includes(text), `the page says: ${text}`);
  for (const id of ["throughput", "latency", "errors"]) assert.ok(page.includes(`data-chart="${id}"><svg`), id);
});

test("a released run, judged again, keeps its verdict, check by check", async () => {
  cpSync(RELEASED, folder, { recursive: true });
  const [now, then] = [await checkRunFolder(folder, BUILT_IN), readVerdict(RELEASED)];
  const kinds = ({ checks }: typeof now) => checks.map(({ check, verdict }) => `${check} ${verdict}`);
  assert.deepEqual(kinds(now), kinds(then));
  assert.deepEqual(now.staleness, then.staleness);
  assert.equal(now.exitCode, 0);
});
