/**
 * Measures whether each mutant (a server with a deliberate bug) is detected: by the simulator, and by real runs of the
 * plan assigned to it. The unmodified server runs the same plans, to show false positives.
 *
 *   npm run program -- bench/mutants [--smoke] [--runs 10] [--seeds 500] [--base 1] [NAME ...]
 *
 * `--runs 0` skips the real runs and `--seeds 0` the simulator. NAME is a mutant, or "healthy". A mutant counts as
 * detected if at least nine of ten runs detect it; its runs stop as soon as the result is certain. Inconclusive runs,
 * which are common on a busy machine, are not counted.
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
import { TrialRunner } from "../../src/harness/reproduce/trials/runner.ts";
import { loadPlanFile } from "../../src/harness/run/plan-file.ts";
import { Series } from "../../src/harness/run/series/series.ts";
import { SIMULATED } from "../../src/mutants/catalogue.ts";
import { MUTANT_NAMES } from "../../src/mutants/names.ts";
import { PLANS } from "../support/mutant-plans.ts";

const MAIN = fileURLToPath(new URL("../../src/main.js", import.meta.url));
/** This many inconclusive runs in a row end a measurement, because more would probably be inconclusive too. */
const INCONCLUSIVE_MAX = 5;
/** The mutants of a smoke run: the simulator detects each within a seed or two. */
const SMOKE: readonly string[] = ["skip-sync", "vote-twice", "read-locally", "answer-early", "apply-twice"];
const SMOKE_RUN = "drift";
const FOUND_SHARE = 0.9;
/** The NAME that selects the unmodified server, which must pass the mutants' plans. */
const HEALTHY = "healthy";

interface SimOutput {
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

function isSelected(name: string, smoke: readonly string[]): boolean {
  if (values.smoke) return smoke.includes(name);
  return positionals.length === 0 || positionals.includes(name);
}

/** Runs the selected mutants in the simulator. Returns the number that went undetected. */
function simulateAll(): number {
  const rows = [["mutant", "bug", "found with seed", "failure kind", "seeds tried", "seconds"]];
  let missed = 0;
  for (const { name, description } of SIMULATED.filter((mutant) => isSelected(mutant.name, SMOKE))) {
    const flags = ["--seeds", String(seedsMax), "--base", values.base, "--mutant", name, "--json"];
    const run = spawnSync(process.execPath, [MAIN, "sim", ...flags], { encoding: "utf8", maxBuffer: 1 << 28 });
    const output = JSON.parse(run.stdout) as SimOutput;
    const first = output.failures[0];
    if (first === undefined) missed++;
    const found = first === undefined ? "NOT FOUND" : String(first.seed);
    rows.push([
      name,
      description,
      found,
      first?.failure.kind ?? "",
      String(output.seeds),
      output.wallSeconds.toFixed(1),
    ]);
  }
  if (rows.length > 1) console.log(formatTable(rows));
  return missed;
}

/** Runs the selected servers in real clusters. Returns the number of undetected mutants plus false positives. */
async function runAll(): Promise<number> {
  const reportsDir = mkdtempSync(join(tmpdir(), "faultline-mutants-"));
  const progress = new Progress();
  const interrupt = new Interrupt(() => progress.log("interrupted: stopping after the current run"));
  const context = { progress, interruption: interrupt, environment: process.env };
  const runs = new TrialRunner(new Series(context, { firstSeed: Number(values.base) }), {
    registry: BUILT_IN,
    reportsDir,
  });
  const rows = [["server", "plan", "detected", "by check", "seconds per run"]];
  let missed = 0;

  /**
   * Runs one plan repeatedly. At least `minHits` of `runsMax` runs must find a failure; if `minHits` is 0, none may.
   */
  const series = async (label: string, target: LaunchedTarget, planName: string, minHits: number): Promise<void> => {
    const { plan } = await loadPlanFile(planName, { target, seed: Number(values.base) });
    const found = new Map<string, number>();
    const startMs = performance.now();
    let [made, hits, inconclusive] = [0, 0, 0];
    const isDecided = (): boolean => (minHits === 0 ? hits > 0 : hits >= minHits || made - hits > runsMax - minHits);
    while (made < runsMax && inconclusive < INCONCLUSIVE_MAX && !isDecided() && interrupt.by === null) {
      const { failures, folder, status } = await runs.run(plan);
      if (folder !== "") rmSync(folder, { recursive: true, force: true });
      const by = new Set(failures.map((one) => (one.kind === "crash" ? one.kind : one.check)));
      inconclusive = by.size > 0 || status === "PASS" ? 0 : inconclusive + 1;
      if (inconclusive === 0) made++;
      if (by.size > 0) hits++;
      for (const one of by) found.set(one, (found.get(one) ?? 0) + 1);
      progress.log(`${label}: found in ${hits} of ${made} runs of ${planName}`);
    }
    if (minHits === 0 ? hits > 0 : hits < minHits) missed++;
    const checks = [...found].map(([check, count]) => `${check} ${count}`).join(", ");
    const seconds = (performance.now() - startMs) / 1000 / Math.max(made, 1);
    rows.push([label, planName, `${hits} of ${made}`, checks, seconds.toFixed(0)]);
  };

  try {
    const selected = MUTANT_NAMES.filter((name) => PLANS[name] !== null && isSelected(name, [SMOKE_RUN]));
    const plans = new Set(Object.values(PLANS).filter((plan) => plan !== null));
    if (isSelected(HEALTHY, [])) for (const plan of plans) await series(HEALTHY, { kind: "ts" }, plan, 0);
    for (const name of selected)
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
