/**
 * Benchmark of shrinking: adds four irrelevant faults to the plan of each known bug, then reports how small the plan
 * shrinks and how many runs that takes.
 *
 *   npm run program -- bench/shrink [--runs 200] [--jobs 4] [--target etcd] [--seed 1] [NAME ...]
 *
 * NAME is a plan in workloads/bugs/, such as etcd-18089. Each result is printed as soon as it is known, and the median
 * time at the end. The time includes the original run.
 */

import "../support/no-downloads.ts";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import { parse } from "yaml";
import { Interrupt } from "../../src/commands/shared/interrupt.ts";
import { Progress } from "../../src/commands/shared/progress.ts";
import { PACKAGE_FOLDER } from "../../src/harness/host/package.ts";
import type { Plan } from "../../src/harness/model/plan.ts";
import { parsePlan } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { searchOptionsOf, shrinkRun } from "../../src/harness/reproduce/shrink/shrink-run.ts";
import { TrialRunner } from "../../src/harness/reproduce/trials/runner.ts";
import { RunError } from "../../src/harness/run/error.ts";
import { TRIAL_LANES_MAX } from "../../src/harness/run/series/lanes.ts";
import { Series } from "../../src/harness/run/series/series.ts";
import { median } from "../../src/harness/stats/median.ts";

const FOLDER = join(PACKAGE_FOLDER, "workloads", "bugs");
const LINES_MAX = 10;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    runs: { type: "string", default: "200" },
    jobs: { type: "string", default: `${TRIAL_LANES_MAX}` },
    target: { type: "string" },
    seed: { type: "string", default: "1" },
  },
});

/** Loads a bug's plan and adds four faults that are valid in any plan and that none of the bugs needs. */
function withIrrelevantFaults(name: string): Plan {
  const written = parse(readFileSync(join(FOLDER, `${name}.yaml`), "utf8"), { merge: true });
  const phase = written.phases[0].name;
  // The `change-users` fault makes members reload all users, which would hide etcd-14571, so plans with users get
  // latency instead.
  const harmless =
    written.clients?.users > 0
      ? { latency: { between: "clients", delay: "1ms", jitter: "1ms" } }
      : { "change-users": {} };
  const irrelevant = [
    { latency: { between: "clients", delay: "2ms" } },
    { "save-snapshots": {} },
    harmless,
    { latency: { between: "clients", delay: "5ms" } },
  ].map((fault) => ({ ...fault, phase }));
  const text = JSON.stringify({
    ...written,
    target: values.target ?? written.target,
    faults: [...(written.faults ?? []), ...irrelevant],
  });
  return parsePlan(text, name, () => 1, BUILT_IN);
}

const plans = readdirSync(FOLDER).filter((file) => file.endsWith(".yaml"));
const names = plans.map((file) => basename(file, ".yaml"));
const reportsDir = mkdtempSync(join(tmpdir(), "faultline-shrink-"));
const progress = new Progress();
const interrupt = new Interrupt(() => progress.log("interrupted: stopping after the current run"));
const minutes: number[] = [];
let missed = 0;
try {
  for (const name of names.filter((each) => positionals.length === 0 || positionals.includes(each))) {
    if (interrupt.by !== null) break;
    const plan = withIrrelevantFaults(name);
    const context = { progress, interruption: interrupt, environment: process.env };
    const series = new Series(context, { firstSeed: Number(values.seed), lanesMax: Number(values.jobs) });
    const request = { source: name, plan, runsMax: Number(values.runs) };
    const shrunk = await shrinkRun(request, new TrialRunner(series, { registry: BUILT_IN, reportsDir })).catch(
      (error: unknown) => {
        if (!(error instanceof RunError)) throw error;
        console.log(`${name}: FAIL: ${error.message}`);
        return null;
      },
    );
    progress.end();
    const lines = shrunk && searchOptionsOf(BUILT_IN).linesOf(shrunk.plan);
    const isMet = lines !== null && lines <= LINES_MAX && shrunk?.stoppedBy === null;
    if (!isMet) missed++;
    if (shrunk === null) continue;
    minutes.push(series.elapsedMs / 60_000);
    const cost = `${series.runs} runs, in ${minutes.at(-1)?.toFixed(1)} minutes`;
    console.log(`${name}: ${isMet ? "" : "FAIL: "}${lines} lines after ${cost}\n${shrunk.text}`);
  }
} finally {
  interrupt.close();
  rmSync(reportsDir, { recursive: true, force: true });
}
if (minutes.length > 1) console.log(`median of ${minutes.length}: ${median(minutes).toFixed(1)} minutes`);
process.exitCode = missed > 0 ? 1 : 0;
