/** Runs the read-modes benchmark on real clusters, and writes its folder. */
import { dirname, join } from "node:path";
import type { Plan } from "../../model/plan.ts";
import { parsePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import type { ResultDocument } from "../../report/document/result.ts";
import { readRunTables } from "../../run/evaluate/read-tables.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { Progress } from "../../run/hooks.ts";
import { type LoadedPlan, randomSeed } from "../../run/plan-file.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { runPlan } from "../../run-plan.ts";
import { readEvents } from "../../stored/run-files.ts";
import { saveReadModes } from "./document.ts";
import { type BenchmarkConfig, setupsOf } from "./options.ts";
import { partitionPlanOf, planOf } from "./plan.ts";
import { measureReadModes, type RecordedRun } from "./series.ts";
import type { WrittenPlan } from "./workload.ts";

interface BenchmarkOptions {
  readonly config: BenchmarkConfig;
  readonly registry: Registry;
  readonly reportsDir: string;
  /** The command line that repeats the benchmark. */
  readonly command: string;
  /** The command line that repeats the run in `folder`. */
  readonly runCommand: (folder: string) => string;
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
  { config, registry, reportsDir, command, runCommand }: BenchmarkOptions,
  context: SeriesContext,
): Promise<ResultDocument> {
  checkReportsDir(reportsDir);
  const folder = join(reportsDir, makeRunFolder(reportsDir, "read-modes", new Date()));
  const run = async (written: WrittenPlan, progress: Progress): Promise<RecordedRun> => {
    const plan = parse(written, registry);
    const options = { ...context, progress, plan, registry, command: runCommand, reportsDir: folder, keep: false };
    const result = await runPlan(options);
    const runFolder = dirname(result.reportPath);
    return { ...result, history: await readRunTables(runFolder, plan, registry, readEvents(runFolder)) };
  };
  return await saveReadModes(await measureReadModes(config, run, context), command, folder);
}
