/** Runs the read-modes benchmark on real clusters, and writes its folder. */
import { dirname, join } from "node:path";
import { parsePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import type { ResultDocument } from "../../report/document/result.ts";
import { readRunTables } from "../../run/evaluate/read-tables.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { Progress } from "../../run/hooks.ts";
import { randomSeed } from "../../run/plan-file.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { runPlan } from "../../run-plan.ts";
import { readEvents } from "../../stored/run-files.ts";
import { saveReadModes } from "./document.ts";
import { type BenchmarkConfig, setupsOf } from "./options.ts";
import { planOf } from "./plan.ts";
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

/** Writes read-modes.html, read-modes.json and a folder for each run. Rejects with `RunError` or `PlanError`. */
export async function benchmarkReadModes(
  { config, registry, reportsDir, command, runCommand }: BenchmarkOptions,
  context: SeriesContext,
): Promise<ResultDocument> {
  const parse = (written: WrittenPlan) => parsePlan(JSON.stringify(written), "read-modes", randomSeed, registry);
  // Settings that do not fit one of the clusters are reported before the first run.
  for (const setup of setupsOf(config)) parse(planOf(setup));
  checkReportsDir(reportsDir);
  const folder = join(reportsDir, makeRunFolder(reportsDir, "read-modes", new Date()));
  const run = async (written: WrittenPlan, progress: Progress): Promise<RecordedRun> => {
    const plan = parse(written);
    const options = { ...context, progress, plan, registry, command: runCommand, reportsDir: folder, keep: false };
    const result = await runPlan(options);
    const runFolder = dirname(result.reportPath);
    return { ...result, history: await readRunTables(runFolder, plan, registry, readEvents(runFolder)) };
  };
  return await saveReadModes(await measureReadModes(config, run, context), command, folder);
}
