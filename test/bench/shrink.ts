/**
 * How far plans for known bugs shrink to which four faults were added that they do not need, and how many runs that takes.
 *
 *   npm run bench:shrink [-- --runs 200] [-- NAME ...]
 *
 * NAME is one of workloads/bugs/: etcd-18089. Prints each plan as soon as it is done: all of them take hours.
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
import { Series } from "../../src/harness/series/series.ts";
import { firstFailure, shrinkWith, shrunkText } from "../../src/harness/series/shrink/shrink-run.ts";
import { TrialRunner } from "../../src/harness/series/trials/runner.ts";

const FOLDER = join(PACKAGE_FOLDER, "workloads", "bugs");
const LINES_MAX = 10;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { runs: { type: "string", default: "200" } },
});

/** Any plan can have them, and none of the bugs takes one. */
function withNeedlessFaults(name: string): Plan {
  const written = parse(readFileSync(join(FOLDER, `${name}.yaml`), "utf8"), { merge: true });
  const phase = written.phases[0].name;
  // Whatever changes users has members read them all again, which mends what etcd-14571 breaks.
  const harmless =
    written.clients?.users > 0
      ? { latency: { between: "clients", delay: "1ms", jitter: "1ms" } }
      : { "change-users": {} };
  const needless = [
    { latency: { between: "clients", delay: "2ms" } },
    { "save-snapshots": {} },
    harmless,
    { latency: { between: "clients", delay: "5ms" } },
  ].map((fault) => ({ ...fault, phase }));
  const text = JSON.stringify({ ...written, faults: [...(written.faults ?? []), ...needless] });
  return parsePlan(text, name, () => 1, BUILT_IN);
}

const names = readdirSync(FOLDER).map((file) => basename(file, ".yaml"));
const reportsDir = mkdtempSync(join(tmpdir(), "faultline-shrink-"));
const progress = new Progress();
const interrupt = new Interrupt(() => progress.say("this run is the last"));
let missed = 0;
try {
  for (const name of names.filter((each) => positionals.length === 0 || positionals.includes(each))) {
    if (interrupt.by !== null) break;
    const plan = withNeedlessFaults(name);
    const context = { progress, interruption: interrupt, environment: process.env };
    const runs = new TrialRunner(new Series(context, { firstSeed: 1 }), { registry: BUILT_IN, reportsDir });
    const startMs = performance.now();
    const failure = await firstFailure(plan, runs);
    const shrunk = failure === null ? null : await shrinkWith(runs, { plan, failure, runsMax: Number(values.runs) });
    progress.end();
    const minutes = ((performance.now() - startMs) / 60_000).toFixed(0);
    if (failure === null || shrunk === null) {
      missed++;
      console.log(`${name}: NOT SHRUNK: it did not fail, in ${minutes} minutes`);
      continue;
    }
    const text = shrunkText(shrunk, failure, BUILT_IN);
    const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).length;
    const isMet = lines <= LINES_MAX && shrunk.stoppedBy === null;
    if (!isMet) missed++;
    console.log(
      `${name}: ${isMet ? "" : "MISSED: "}${lines} lines after ${shrunk.runs} runs, in ${minutes} minutes\n${text}`,
    );
  }
} finally {
  interrupt.close();
  rmSync(reportsDir, { recursive: true, force: true });
}
process.exitCode = missed > 0 ? 1 : 0;
