/** The read-modes benchmark with fake runs: its plans, budget, outcome, table and report. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { conclusionsOf } from "../../../../src/harness/bench/read-modes/conclusions.ts";
import { readModesDocument, saveReadModes } from "../../../../src/harness/bench/read-modes/document.ts";
import { metricsOfRun } from "../../../../src/harness/bench/read-modes/metrics.ts";
import { type BenchmarkConfig, type ClusterSetup, setupsOf } from "../../../../src/harness/bench/read-modes/options.ts";
import { planOf, type WrittenPlan } from "../../../../src/harness/bench/read-modes/plan.ts";
import { measureReadModes, type ReadModesResult } from "../../../../src/harness/bench/read-modes/series.ts";
import { tableOf } from "../../../../src/harness/bench/read-modes/table.ts";
import { paceWithin, totalMs } from "../../../../src/harness/bench/read-modes/time.ts";
import { saturatedPhases } from "../../../../src/harness/load/saturation.ts";
import { EXIT } from "../../../../src/harness/model/exit.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { resultPage } from "../../../../src/harness/report/document/page.ts";
import { RunError } from "../../../../src/harness/run/error.ts";
import type { RunResult } from "../../../../src/harness/run/options.ts";
import { fitsItsWindow, inBrowser, NO_BROWSER } from "../../report/in-browser.ts";
import { onlyOwnScripts } from "../../report/scripts-of-page.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { runOf } from "./simulated.ts";

const CONFIG: BenchmarkConfig = { targets: ["ts", "etcd@3.7.3"], members: [1, 3], delaysMs: [0, 5], pace: 1 };

test("the generated plan is valid for every cluster size and the maximum number of delays", () => {
  const widest: BenchmarkConfig = {
    targets: ["ts"],
    members: [1, 2, 3, 7],
    delaysMs: [0, 1, 5, 20, 50, 100],
    pace: 3.3,
  };
  for (const setup of setupsOf(widest)) {
    const plan = parsePlan(JSON.stringify(planOf(setup)), "p", () => 1, BUILT_IN);
    const cuts = plan.faults.filter(({ fault }) => fault.kind === "partition");
    assert.equal(cuts.length, setup.members < 3 ? 0 : 2 * setup.delaysMs.length);
    const asksFollowers = JSON.stringify(plan.phases).includes("follower");
    assert.equal(asksFollowers, setup.members > 1);
  }
});

test("the pace fills the budget, and is below 1 if the budget is too small", () => {
  for (const minutes of [10, 60]) {
    const pace = paceWithin(minutes * 60_000, CONFIG);
    const spentMs = totalMs(setupsOf({ ...CONFIG, pace }));
    assert.ok(Math.abs(spentMs / 60_000 - minutes) < 0.01, `${spentMs} ms of ${minutes} minutes`);
  }
  assert.ok(paceWithin(60_000, CONFIG) < 1);
});

/** Runs the benchmark with these exit codes or errors, in order. It is interrupted if there are too few of them. */
async function measured(ends: readonly (number | Error)[], config = CONFIG): Promise<ReadModesResult> {
  let index = 0;
  const context = new FakeContext();
  const run = async (plan: WrittenPlan): Promise<RunResult> => {
    const end = ends[index++] as number | Error;
    if (index >= ends.length && index < setupsOf(config).length) context.interruption.by = "SIGINT";
    if (end instanceof Error) throw end;
    return runOf(plan, end);
  };
  return measureReadModes(config, run, context);
}

test("targets alternate, and a failed run does not stop the others", async () => {
  const result = await measured([0, new RunError("no Go here", "environment"), 0, 2]);
  assert.deepEqual(
    result.runs.map(({ target, members, said }) => [target, members, said]),
    [
      ["ts", 1, "ended with 0"],
      ["etcd@3.7.3", 1, "no Go here"],
      ["ts", 3, "ended with 0"],
      ["etcd@3.7.3", 3, "ended with 2"],
    ],
  );
  // A run with a consistency violation contributes no metrics.
  assert.deepEqual([...new Set(result.figures.map(({ target }) => target))], ["ts"]);
});

test("the exit code is the most severe one, and a run without a result is never a pass", async () => {
  const codeOf = async (...ends: readonly (number | Error)[]): Promise<number> =>
    (await measured([...ends])).outcome.exitCode;
  const environment = new RunError("no Go here", "environment");
  assert.equal(await codeOf(0, 0, 0, 0), EXIT.pass);
  assert.equal(await codeOf(0, environment, 0, 3), EXIT.environment);
  assert.equal(await codeOf(0, 0, 0, 3), EXIT.inconclusive);
  assert.equal(await codeOf(0, 1, 0, 3), EXIT.gate);
  assert.equal(await codeOf(0, new Error("a bug"), 0, 0), EXIT.bug);
  assert.equal(await codeOf(0, new Error("a bug"), 2, 0), EXIT.safety);
  assert.equal(await codeOf(environment, environment, environment, environment), EXIT.environment);
});

test("the table pairs both modes of each scenario, and success rates count only reads during the partition", async () => {
  const { figures } = await measured([0, 0, 0, 0]);
  const [healthy, cut] = tableOf(figures);
  assert.equal(healthy?.rows.length, 2 * (1 + 2 * 2));
  assert.equal(cut?.rows.length, 2 * 2 * 2);
  const row = ["3", "0 ms", "leader", "ts", "1,000 / 250", "4.00 (4.00 to 4.00)", "50.0 µs / 50.0 µs"];
  assert.equal(healthy?.rows[4]?.[5], "cannot tell (0.25 to 4.00)");
  assert.deepEqual(healthy?.rows[2], [...row, "1.00 ms / 4.00 ms", "2.00 ms / 8.00 ms", "never"]);
  assert.deepEqual(cut?.rows[0]?.slice(2, 5), ["isolated leader", "ts", "100 % / 0 %"]);
  assert.equal(cut?.rows[0]?.at(-1), "2.00 s");
  assert.deepEqual(
    healthy?.rows.slice(2, 4).map((cells) => cells[3]),
    ["ts", "etcd@3.7.3"],
  );
  assert.match(
    conclusionsOf(figures)[0] ?? "",
    /^ts, 3 members 5 ms apart, through a follower: .* 1\.00 ms instead of 4\.00 ms/,
  );
});

test("a throughput that the load generator limited is shown as a lower bound", () => {
  const [setup] = setupsOf(CONFIG) as [ClusterSetup];
  const { samples, verdict } = runOf(planOf(setup), 0);
  const { phases } = parsePlan(JSON.stringify(planOf(setup)), "p", () => 1, BUILT_IN);
  const saturated = saturatedPhases(phases, [{ phase: "0 ms, leader, serializable", busy: 1 }]);
  const metrics = metricsOfRun(setup, { ...samples, environment: { ...samples.environment, saturated } }, verdict);
  assert.equal(tableOf(metrics)[0]?.rows[0]?.[4], "≥ 1,000 / 250");
});

test("a benchmark whose files cannot be written keeps its result, and is no pass", async () => {
  const result = await measured([0, 0, 0, 0]);
  const { outcome, json, report } = await saveReadModes(result, "faultline bench", "/dev/null");
  assert.deepEqual([outcome.exitCode, report], [EXIT.environment, undefined]);
  assert.deepEqual(json, { command: "faultline bench", ...result });
});

const readModesReport = (result: ReadModesResult): Promise<string> =>
  resultPage(readModesDocument(result, "faultline bench", "out"));

test("the report escapes user text, and renders even if nothing was measured", async () => {
  const nothing = await measured([new RunError("<b>no</b> Go", "environment")], { ...CONFIG, targets: ["ts"] });
  const empty = await readModesReport(nothing);
  assert.match(empty, /&lt;b&gt;no&lt;\/b&gt; Go/);
  assert.doesNotMatch(empty, /<figure/);
  const full = await readModesReport(await measured([0, 0, 0, 0]));
  assert.match(full, /<a href="run\/report\.html">/);
  assert.match(full, /<svg/);
});

test("Chromium renders the report without errors at a width of 400 pixels, and its points have tooltips", {
  skip: NO_BROWSER,
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "faultline-read-modes-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const text = await readModesReport(await measured([0, 0, 0, 0]));
  onlyOwnScripts(text);
  const page = join(folder, "read-modes.html");
  writeFileSync(page, text);
  await inBrowser(page, { width: 400, dark: false }, async (opened) => {
    await fitsItsWindow(opened);
    assert.match(
      String(await opened.evaluate("document.querySelector('.chart path > title').textContent")),
      /store: ts/,
    );
  });
});
