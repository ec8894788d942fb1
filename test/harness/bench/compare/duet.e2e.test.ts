/** A pair of runs on real clusters: the plan's checks, the preload, and a kept delay. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { comparedPlan } from "../../../../src/harness/bench/compare/compared-plan.ts";
import { runDuet } from "../../../../src/harness/bench/compare/duet.ts";
import { comparedPhase, pairPlan } from "../../../../src/harness/bench/compare/load.ts";
import { findBuild } from "../../../../src/harness/bench/compare/qualify.ts";
import { metricsOf } from "../../../../src/harness/metrics/metrics.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../../src/harness/run/layouts.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";
import { Workspace } from "../../../support/faultline.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { parsed } from "../read-modes/fake-runs.ts";

const workspace = new Workspace();
after(() => workspace.remove());

const RATE = 100;
const DELAY_MS = 10;
const WHOLE = parsed({
  name: "swaps",
  members: 1,
  keys: { count: 2 },
  clients: { users: 1 },
  phases: [
    {
      name: "steady",
      open: { ratePerSecond: RATE, arrivals: "even" },
      duration: "1s",
      mix: { "get-linearizable": 1, put: 1, update: 2 },
    },
  ],
  faults: [{ latency: { between: "clients", delay: `${DELAY_MS}ms` }, phase: "steady" }],
  checks: ["linearizable", "serializable", "auth"],
  thresholds: ["request.run.p50 < 1ms"],
});

test("a pair is checked and measured under its delay, and only the failed run is kept", async () => {
  const { plan, phase } = comparedPlan(WHOLE, comparedPhase(WHOLE) ?? assert.fail(), BUILT_IN, true);
  const folder = workspace.reports;
  const { progress, interruption } = new FakeContext();
  const options = { plan, registry: BUILT_IN, environment: process.env, reportsDir: folder, progress, interruption };
  const builds = {
    a: await findBuild({ text: "a", target: { kind: "ts" } }, options),
    b: await findBuild({ text: "b", target: { kind: "mutant", name: "ignore-compares" } }, options),
  };
  const load = pairPlan(plan, phase, RATE, 2000);
  const { a, b } = await runDuet({ folder, builds, load, first: "b", status: () => {} }, options);

  assert.deepEqual(a.reasons, []);
  assert.equal(a.waived.find(({ subject }) => subject === "check serializable")?.waived?.by, "partial-run");
  const metrics = new Map(
    metricsOf(a.samples ?? assert.fail(), { staleness: [] }).map((metric) => [metric.name, metric]),
  );
  const median = metrics.get("request.steady.p50") ?? assert.fail([...metrics.keys()].join());
  assert.ok(median.value >= 2 * DELAY_MS * 1e6, `the delay applies: ${median.value} ns`);
  assert.equal(metrics.get("request.run.p50")?.samples, median.samples, "the closed loops are left out");

  assert.deepEqual([b.reasons[0]?.kind, b.reasons[0]?.subject], ["violation", "check linearizable"]);
  assert.deepEqual(readdirSync(folder), [b.run]);
  const kept = join(folder, b.run ?? "");
  assert.ok(b.reasons[0]?.details?.includes(`report: ${join(kept, "report.html")}`));
  assert.ok(existsSync(join(kept, "logs")));
  assert.equal((await checkRunFolder(kept, BUILT_IN)).exitCode, 2);
  assert.deepEqual((await loadPlanFile(kept, {})).plan.target, builds.b.target);
});
