/**
 * Measures trials per hour. A trial launches three members, injects one fault, runs the checks and cleans up; it is the
 * unit of work of `hunt`, `shrink` and `fixed`.
 *
 *   npm run bench:trials [-- --smoke] [-- --target etcd] [-- --trials 20] [-- --side-by-side 2]
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Interrupt } from "../../src/commands/shared/interrupt.ts";
import { Progress } from "../../src/commands/shared/progress.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { TrialRunner } from "../../src/harness/reproduce/trials/runner.ts";
import { loadPlanFile } from "../../src/harness/run/plan-file.ts";
import { Series } from "../../src/harness/run/series.ts";
import { median } from "../../src/harness/stats/median.ts";

const { values } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    target: { type: "string", default: "ts" },
    trials: { type: "string", default: "20" },
    "side-by-side": { type: "string", default: "1" },
  },
});

const trials = values.smoke ? 2 : Number(values.trials);
const { plan } = await loadPlanFile("trial", { target: values.target, seed: 1 });
const reportsDir = mkdtempSync(join(tmpdir(), "faultline-trials-"));
const progress = new Progress();
const interrupt = new Interrupt(() => progress.log("interrupted: stopping after the current trials"));
const seconds: number[] = [];
let notPassed = 0;
let started = 0;

async function worker(number: number): Promise<void> {
  const context = { progress, interruption: interrupt, environment: process.env };
  const runs = new TrialRunner(new Series(context, { firstSeed: 1 + number * trials }), {
    registry: BUILT_IN,
    reportsDir,
  });
  while (started < trials && interrupt.by === null) {
    started++;
    const startMs = performance.now();
    const { status } = await runs.run(plan);
    seconds.push((performance.now() - startMs) / 1000);
    if (status !== "PASS") notPassed++;
  }
}

const startMs = performance.now();
try {
  await Promise.all(Array.from({ length: Number(values["side-by-side"]) }, (_, number) => worker(number)));
} finally {
  interrupt.close();
  rmSync(reportsDir, { recursive: true, force: true });
}
progress.end();
const tookSeconds = (performance.now() - startMs) / 1000;
const sorted = seconds.toSorted((a, b) => a - b);
const medianSeconds = seconds.length === 0 ? Number.NaN : median(seconds);
console.log(
  `${seconds.length} trials on ${values.target}: ${((seconds.length * 3600) / tookSeconds).toFixed(0)} per hour; ` +
    `median ${medianSeconds.toFixed(1)} s, max ${(sorted.at(-1) ?? Number.NaN).toFixed(1)} s; ${notPassed} did not pass`,
);
process.exitCode = notPassed > 0 ? 1 : 0;
