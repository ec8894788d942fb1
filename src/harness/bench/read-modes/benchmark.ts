/** Runs the read-modes benchmark on real clusters, and writes its folder. */

import { dirname, join } from "node:path";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import { parsePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import type { ResultDocument } from "../../report/document/result.ts";
import { readRunTables } from "../../run/evaluate/read-tables.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { type LoadedPlan, randomSeed } from "../../run/plan-file.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { runPlan } from "../../run-plan.ts";
import { readEvents } from "../../stored/run-files.ts";
import { saveReadModes } from "./document.ts";
import { type BenchmarkConfig, setupsOf } from "./options.ts";
import { PhaseCpuMeter } from "./phase-cpu.ts";
import { partitionPlanOf, planOf } from "./plan.ts";
import { measureReadModes, type PlanRunner } from "./series.ts";
import type { WrittenPlan } from "./workload.ts";

interface BenchmarkOptions {
  readonly config: BenchmarkConfig;
  readonly registry: Registry;
  readonly reportsDir: string;
  /** The command line that repeats the benchmark, with the rate that the probe has chosen, if any. */
  readonly command: (chosenRate: number | undefined) => string;
}

/** The first plan of each cluster, and its partition if that is a plan of its own. Throws `PlanError`. */
export function readModePlans(config: BenchmarkConfig, registry: Registry): readonly LoadedPlan[] {
  const written = setupsOf(config).flatMap((setup) => [planOf(setup), partitionPlanOf(setup) ?? []].flat());
  return written.map((one) => ({ plan: parse(one, registry), registry }));
}

function parse(written: WrittenPlan, registry: Registry): Plan {
  return parsePlan(JSON.stringify(written), "read-modes", randomSeed, registry);
}

/** Writes read-modes.html, read-modes.json and a folder for each run. Rejects with `RunError` or `PlanError`. */
export async function benchmarkReadModes(
  { config, registry, reportsDir, command }: BenchmarkOptions,
  context: SeriesContext,
): Promise<ResultDocument> {
  checkReportsDir(reportsDir);
  const folder = join(reportsDir, makeRunFolder(reportsDir, "read-modes", new Date()));
  const run: PlanRunner = async (written, progress, purpose) => {
    const plan = parse(written, registry);
    const options = { ...context, progress, plan, registry, reportsDir: folder, keep: false };
    const cpu = new PhaseCpuMeter();
    // A run in pods cannot be observed from here, and does not use this host's cores.
    const onEvent = plan.runtime === "kubernetes" ? undefined : (event: RunEvent): void => cpu.happened(event);
    const result = await runPlan(purpose === "probe" ? { ...options, onEvent, noPageOfPass: true } : options);
    const runFolder = dirname(result.reportPath);
    const history = await readRunTables(runFolder, plan, registry, readEvents(runFolder));
    return { ...result, history, cpuShares: cpu.shares };
  };
  const result = await measureReadModes(config, run, context);
  const hasChosen = config.probe === "lower" && (result.rateNote !== undefined || result.clusters.length > 0);
  return await saveReadModes(result, command(hasChosen ? result.load.ratePerSecond : undefined), folder);
}
