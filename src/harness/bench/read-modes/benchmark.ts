/** Runs the read-modes benchmark on real clusters, and writes its folder. */
import { writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { parsePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { Progress } from "../../run/hooks.ts";
import { randomSeed } from "../../run/plan-file.ts";
import { type RunResult, runPlan } from "../../run/run.ts";
import type { SeriesContext } from "../../run/series.ts";
import type { BenchmarkConfig } from "./options.ts";
import { readModesReport } from "./document.ts";
import type { WrittenPlan } from "./plan.ts";
import { measureReadModes, type ReadModesResult } from "./series.ts";

export interface BenchmarkOptions {
  readonly config: BenchmarkConfig;
  readonly registry: Registry;
  readonly reportsDir: string;
  /** The command line that repeats the benchmark. */
  readonly command: string;
  /** The command line that repeats the run in `folder`. */
  readonly runCommand: (folder: string) => string;
}

/** Writes read-modes.html, read-modes.json and a folder for each run. Rejects with `RunError` if it cannot write. */
export async function benchmarkReadModes(
  { config, registry, reportsDir, command, runCommand }: BenchmarkOptions,
  context: SeriesContext,
): Promise<{ readonly result: ReadModesResult; readonly reportPath: string }> {
  checkReportsDir(reportsDir);
  const folder = join(reportsDir, makeRunFolder(reportsDir, "read-modes", new Date()));
  const run = (written: WrittenPlan, progress: Progress): Promise<RunResult> => {
    const plan = parsePlan(JSON.stringify(written), "read-modes", randomSeed, registry);
    return runPlan({ ...context, progress, plan, registry, command: runCommand, reportsDir: folder, keep: false });
  };
  const result = await measureReadModes(config, run, context);
  const reportPath = join(folder, "read-modes.html");
  writeFileSync(reportPath, await readModesReport(result, command, (report) => relative(folder, report)));
  writeFileSync(join(folder, "read-modes.json"), `${JSON.stringify({ command, ...result }, null, 2)}\n`);
  return { result, reportPath };
}
