/** The real cluster that `npm test` takes through a fault, with load and every default check. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { check, loadPlan, run } from "../../src/index.ts";
import { SMALL_PLAN, Workspace } from "../support/faultline.ts";

test("three members pass a plan that partitions the leader, and rechecking the run folder gives the same result", async (t) => {
  const place = new Workspace(SMALL_PLAN);
  t.after(() => place.remove());
  const lines: string[] = [];
  const plan = await loadPlan(place.plan, { thresholds: ["put.run.errors <= 100%"] });
  const result = await run(plan, { out: place.reports, log: (line) => lines.push(line) });
  assert.equal(result.status, "PASS", `${result.headline}\n${lines.join("\n")}`);
  assert.match(lines.join("\n"), /leader n\d/);
  assert.ok(existsSync(result.report));
  assert.ok(result.metrics.some(({ name }) => name === "put.run.errors"));
  const verdicts = ({ checks }: typeof result.verdict) => checks.map(({ check, verdict }) => [check, verdict]);
  assert.deepEqual(verdicts(await check(result.folder)), verdicts(result.verdict));
  assert.equal(result.verdict.checks.length, 4);
});
