/**
 * Measures trials per hour. A trial launches three members, injects one fault, runs the checks and cleans up; it is the
 * unit of work of `hunt`, `shrink` and `fixed`.
 *
 *   npm run program -- bench/trials [--smoke] [--target etcd] [--trials 20] [--jobs 4] [--plan trial]
 *
 * A trial's overhead is its time outside the load and the recovery check, which follows the load.
 */

import "../support/no-downloads.ts";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Interrupt } from "../../src/commands/shared/interrupt.ts";
import { Progress } from "../../src/commands/shared/progress.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { TrialRunner } from "../../src/harness/reproduce/trials/runner.ts";
import { loadPlanFile } from "../../src/harness/run/plan-file.ts";
import { TRIAL_LANES_MAX } from "../../src/harness/run/series/lanes.ts";
import { Series } from "../../src/harness/run/series/series.ts";
import { median } from "../../src/harness/stats/median.ts";

const { values } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    target: { type: "string", default: "ts" },
    trials: { type: "string", default: "20" },
    jobs: { type: "string", default: `${TRIAL_LANES_MAX}` },
    plan: { type: "string", default: "trial" },
  },
});

const trials = values.smoke ? 2 : Number(values.trials);
const { plan } = await loadPlanFile(values.plan, { target: values.target, seed: 1 });
const reportsDir = mkdtempSync(join(tmpdir(), "faultline-trials-"));
const progress = new Progress();
const interrupt = new Interrupt(() => progress.log("interrupted: stopping after the current trials"));
const context = { progress, interruption: interrupt, environment: process.env };
const series = new Series(context, { firstSeed: 1, lanesMax: Number(values.jobs) });
const runner = new TrialRunner(series, { registry: BUILT_IN, reportsDir });
const [seconds, overheads]: [number[], number[]] = [[], []];
let notPassed = 0;

async function trial(): Promise<void> {
  const startMs = performance.now();
  let [fromNs, toNs] = [0, 0];
  const { status } = await runner.run(plan, undefined, (events) => {
    fromNs = events.find(({ kind }) => kind === "phase-started")?.atNs ?? 0;
    toNs = events.findLast(({ kind }) => kind === "recovery-probed" || kind === "phase-ended")?.atNs ?? 0;
  });
  const took = (performance.now() - startMs) / 1000;
  seconds.push(took);
  overheads.push(took - (toNs - fromNs) / 1e9);
  if (status !== "PASS") notPassed++;
}

try {
  const steps = series.steps(trials);
  await series.sideBySide(() => (steps.next().done ? null : trial()));
} finally {
  interrupt.close();
  rmSync(reportsDir, { recursive: true, force: true });
}
progress.end();
const medianOf = (all: readonly number[]): string => `${(all.length === 0 ? Number.NaN : median(all)).toFixed(1)} s`;
console.log(
  `${seconds.length} trials on ${values.target}: ${((seconds.length * 3.6e6) / series.elapsedMs).toFixed(0)} per hour; ` +
    `median ${medianOf(seconds)}, max ${Math.max(...seconds).toFixed(1)} s; ` +
    `overhead ${medianOf(overheads)}; ${notPassed} did not pass`,
);
process.exitCode = notPassed > 0 ? 1 : 0;
