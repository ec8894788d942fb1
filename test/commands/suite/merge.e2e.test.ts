/** `faultline merge` combines the results and report folders of several shards into one suite run. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../../harness/suite/fake-runner.ts";
import { Faultline, faultline } from "../../support/faultline.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { assertShows, reasonsOf } from "../../support/shown.ts";
import { runShard } from "./shards.ts";

const BROKEN: ScriptedResult = { exitCode: 2, headline: "A read was stale", broken: ["linearizable"] };

test("the merged suite run has every shard's reports and the most severe exit code", async (t) => {
  const out = temporaryFolder(t);
  const [a, b] = [await runShard(t, "own", {}), await runShard(t, "own", BROKEN, 2)];
  const { code, stdout, stderr } = await faultline("merge", a, b, "--out", out, "--json");
  assert.equal(code, 2, stderr);
  const { night, runs, headline, outcome } = JSON.parse(stdout) as SuiteRun;
  assertShows(headline, BROKEN.headline);
  assert.deepEqual(
    runs.map((run) => run.outcome),
    ["inconclusive", "failed"],
  );
  assert.equal(outcome.reasons.length, 2);
  assert.deepEqual(
    runs.map(({ report }) => report),
    [1, 2].map((number) => join(night, `machine-${number}`, "run-1", "report.html")),
  );
  for (const { report } of runs) assert.equal(readFileSync(join(out, report ?? ""), "utf8"), "a page");
  assert.match(readFileSync(join(out, "index.html"), "utf8"), /href="[^"]*machine-2\/run-1\/report\.html"/);
});

test("an older result does not stand in for a shard whose latest run was interrupted", async (t) => {
  const fake = fakeSuiteRunner(t);
  fake.startMs = Date.now();
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\n");
  await fake.run(suite, () => ({}));
  const interrupted = await fake.run(suite, (_, __, stop) => {
    stop("SIGTERM");
    return { exitCode: 143 };
  });
  const { code, stdout } = await faultline("merge", fake.reports, "--out", join(fake.reports, "merged"), "--json");
  const { outcome, headline } = JSON.parse(stdout);
  assert.deepEqual([code, reasonsOf(outcome)], [3, ["not-comparable"]]);
  assertShows(headline, interrupted.night);
});

test("a suite that fails on regressions has no verdict if its history does not fit into the heap", async (t) => {
  const [fake, merged] = [fakeSuiteRunner(t), fakeSuiteRunner(t)];
  fake.startMs = Date.now();
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nmetrics: [put.steady.p99]\nplans: [steady]\n");
  const figures = [{ name: "put.steady.p99", value: 5e6, unit: "ns", better: "lower" }] as const;
  const earlier = await fake.run(suite, () => ({ figures }));
  // The heap that a suite run needs is estimated from the length of its line, which spaces add to cheaply.
  const history = `${JSON.stringify(earlier).padEnd(2 ** 20)}\n`.repeat(30);
  writeFileSync(join(merged.reports, "history.jsonl"), history);
  const args = ["merge", fake.reports, "--out", merged.reports, "--json"];
  const { code, stdout, stderr } = await new Faultline(args, ["--max-old-space-size=64"]).ended;
  assert.equal(code, 3, stderr);
  const [reason, ...others] = (JSON.parse(stdout) as SuiteRun).outcome?.reasons ?? [];
  assert.deepEqual([reason?.subject, reason?.cause, others], ["history", "not-comparable", []]);
  assert.match(reason?.summary ?? "", /history\.jsonl\D+\d+.*\bheap\b/);
});
