/**
 * Whether each server that is broken on purpose is found: by the simulator, and in real runs of the plan that it names,
 * beside the healthy one.
 *
 *   npm run bench:mutants [-- --smoke] [-- --runs 10] [-- --seeds 500] [-- --base 1] [-- NAME ...]
 *
 * `--runs 0` or `--seeds 0` leaves one half out; NAME is a mutant, or "healthy". A mutant counts as found when at least
 * nine of ten runs find it: its runs end when that is sure, or can no longer be. Runs that decide nothing do not count:
 * a busy machine has many of them.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Interrupt } from "../../src/commands/shared/interrupt.ts";
import { Progress } from "../../src/commands/shared/progress.ts";
import { formatTable } from "../../src/commands/shared/table.ts";
import type { LaunchedTarget } from "../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { loadPlanFile } from "../../src/harness/run/plan-file.ts";
import { Series } from "../../src/harness/series/series.ts";
import { checkOf } from "../../src/harness/series/trials/failure.ts";
import { TrialRunner } from "../../src/harness/series/trials/runner.ts";
import { SILENT_MAX } from "../../src/harness/series/trials/trial.ts";
import { MUTANTS, SIMULATED } from "../../src/mutants/catalogue.ts";
import { PLANS } from "../../src/mutants/plans.ts";

const MAIN = fileURLToPath(new URL("../../src/main.js", import.meta.url));
/** Those are found within a seed or two. */
const SMOKE: readonly string[] = ["skip-sync", "vote-twice", "read-locally", "answer-early", "apply-twice"];
const SMOKE_RUN = "drift";
const FOUND_SHARE = 0.9;
/** A name beside the mutants': the server as it is has to pass the same plans. */
const HEALTHY = "healthy";

interface Figures {
  readonly seeds: number;
  readonly wallSeconds: number;
  readonly failures: readonly { readonly seed: number; readonly failure: { readonly kind: string } }[];
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    smoke: { type: "boolean", default: false },
    runs: { type: "string", default: "10" },
    seeds: { type: "string", default: "500" },
    base: { type: "string", default: "1" },
  },
});
const [runsMax, seedsMax] = [values.smoke ? 1 : Number(values.runs), Number(values.seeds)];

function isAsked(name: string, smoke: readonly string[]): boolean {
  if (values.smoke) return smoke.includes(name);
  return positionals.length === 0 || positionals.includes(name);
}

/** How many were missed. */
function simulateAll(): number {
  const rows = [["mutant", "what it does wrong", "found in seed", "as", "seeds tried", "seconds"]];
  let missed = 0;
  for (const { name, description } of SIMULATED.filter((mutant) => isAsked(mutant.name, SMOKE))) {
    const flags = ["--seeds", String(seedsMax), "--base", values.base, "--mutant", name, "--json"];
    const run = spawnSync(process.execPath, [MAIN, "sim", ...flags], { encoding: "utf8", maxBuffer: 1 << 28 });
    const figures = JSON.parse(run.stdout) as Figures;
    const first = figures.failures[0];
    if (first === undefined) missed++;
    const found = first === undefined ? "NOT FOUND" : String(first.seed);
    rows.push([
      name,
      description,
      found,
      first?.failure.kind ?? "",
      String(figures.seeds),
      figures.wallSeconds.toFixed(1),
    ]);
  }
  if (rows.length > 1) console.log(formatTable(rows));
  return missed;
}

/** How many were missed; a healthy server that is accused is one, too. */
async function runAll(): Promise<number> {
  const reportsDir = mkdtempSync(join(tmpdir(), "faultline-mutants-"));
  const progress = new Progress();
  const interrupt = new Interrupt(() => progress.say("this run is the last"));
  const context = { progress, interruption: interrupt, environment: process.env };
  const runs = new TrialRunner(new Series(context, { firstSeed: Number(values.base) }), {
    registry: BUILT_IN,
    reportsDir,
  });
  const rows = [["server", "plan", "found", "by", "seconds a run"]];
  let missed = 0;

  /** `fewest`: so many of `runsMax` have to find something, or none where it is 0. */
  const series = async (label: string, target: LaunchedTarget, planName: string, fewest: number): Promise<void> => {
    const { plan } = await loadPlanFile(planName, { target, seed: Number(values.base) });
    const found = new Map<string, number>();
    const startMs = performance.now();
    let [made, hits, silent] = [0, 0, 0];
    const isSure = (): boolean => (fewest === 0 ? hits > 0 : hits >= fewest || made - hits > runsMax - fewest);
    while (made < runsMax && silent < SILENT_MAX && !isSure() && interrupt.by === null) {
      const { broken, folder, passed } = await runs.run(plan);
      if (folder !== "") rmSync(folder, { recursive: true, force: true });
      const by = new Set(broken.map(checkOf));
      silent = by.size > 0 || passed ? 0 : silent + 1;
      if (silent === 0) made++;
      if (by.size > 0) hits++;
      for (const one of by) found.set(one, (found.get(one) ?? 0) + 1);
      progress.say(`${label}: found in ${hits} of ${made} runs of ${planName}`);
    }
    if (fewest === 0 ? hits > 0 : hits < fewest) missed++;
    const checks = [...found].map(([check, count]) => `${check} ${count}`).join(", ");
    const seconds = (performance.now() - startMs) / 1000 / Math.max(made, 1);
    rows.push([label, planName, `${hits} of ${made}`, checks, seconds.toFixed(0)]);
  };

  try {
    const asked = MUTANTS.filter(({ name }) => PLANS[name] !== null && isAsked(name, [SMOKE_RUN]));
    const plans = new Set(Object.values(PLANS).filter((plan) => plan !== null));
    if (isAsked(HEALTHY, [])) for (const plan of plans) await series(HEALTHY, { kind: "ts" }, plan, 0);
    for (const { name } of asked)
      await series(name, { kind: "mutant", name }, PLANS[name] as string, Math.ceil(runsMax * FOUND_SHARE));
  } finally {
    interrupt.close();
    rmSync(reportsDir, { recursive: true, force: true });
  }
  progress.end();
  if (rows.length > 1) console.log(formatTable(rows));
  return missed;
}

const missed = (seedsMax > 0 ? simulateAll() : 0) + (runsMax > 0 ? await runAll() : 0);
process.exitCode = missed > 0 ? 1 : 0;
