/**
 * Benchmark of shrinking: adds four irrelevant faults to the plan of each known bug, then reports how small the plan
 * shrinks and how many runs that takes.
 *
 *   npm run bench:shrink [-- --runs 200] [-- NAME ...]
 *
 * NAME is a plan in workloads/bugs/, such as etcd-18089. Each result is printed as soon as it is known, because all
 * plans together take hours.
 */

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
import { firstFailure, shrinkWith, shrunkText } from "../../src/harness/reproduce/shrink/shrink-run.ts";
import { TrialRunner } from "../../src/harness/reproduce/trials/runner.ts";
import { Series } from "../../src/harness/run/series.ts";

const FOLDER = join(PACKAGE_FOLDER, "workloads", "bugs");
const LINES_MAX = 10;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { runs: { type: "string", default: "200" } },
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
  const text = JSON.stringify({ ...written, faults: [...(written.faults ?? []), ...irrelevant] });
  return parsePlan(text, name, () => 1, BUILT_IN);
}

const names = readdirSync(FOLDER).map((file) => basename(file, ".yaml"));
const reportsDir = mkdtempSync(join(tmpdir(), "faultline-shrink-"));
const progress = new Progress();
const interrupt = new Interrupt(() => progress.log("interrupted: stopping after the current run"));
let missed = 0;
try {
  for (const name of names.filter((each) => positionals.length === 0 || positionals.includes(each))) {
    if (interrupt.by !== null) break;
    const plan = withIrrelevantFaults(name);
    const context = { progress, interruption: interrupt, environment: process.env };
    const runs = new TrialRunner(new Series(context, { firstSeed: 1 }), { registry: BUILT_IN, reportsDir });
    const startMs = performance.now();
    const failure = await firstFailure(plan, runs);
    const shrunk = failure === null ? null : await shrinkWith(runs, { plan, failure, runsMax: Number(values.runs) });
    progress.end();
    const minutes = ((performance.now() - startMs) / 60_000).toFixed(0);
    if (failure === null || shrunk === null) {
      missed++;
      console.log(`${name}: FAIL: the bug did not reproduce in ${minutes} minutes`);
      continue;
    }
    const text = shrunkText(shrunk, failure, BUILT_IN);
    const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).length;
    const isMet = lines <= LINES_MAX && shrunk.stoppedBy === null;
    if (!isMet) missed++;
    console.log(
      `${name}: ${isMet ? "" : "FAIL: "}${lines} lines after ${shrunk.runs} runs, in ${minutes} minutes\n${text}`,
    );
  }
} finally {
  interrupt.close();
  rmSync(reportsDir, { recursive: true, force: true });
}
process.exitCode = missed > 0 ? 1 : 0;
