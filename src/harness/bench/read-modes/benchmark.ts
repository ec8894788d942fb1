/** Runs the read-modes benchmark on real clusters, and writes its folder. */
import { join } from "node:path";
import { parsePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import type { ResultDocument } from "../../report/document/result.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { Progress } from "../../run/hooks.ts";
import type { RunResult } from "../../run/options.ts";
import { randomSeed } from "../../run/plan-file.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { runPlan } from "../../run-plan.ts";
import { saveReadModes } from "./document.ts";
import type { BenchmarkConfig } from "./options.ts";
import type { WrittenPlan } from "./plan.ts";
import { measureReadModes } from "./series.ts";

interface BenchmarkOptions {
  readonly config: BenchmarkConfig;
  readonly registry: Registry;
  readonly reportsDir: string;
  /** The command line that repeats the benchmark. */
  readonly command: string;
  /** The command line that repeats the run in `folder`. */
  readonly runCommand: (folder: string) => string;
}

/** Writes read-modes.html, read-modes.json and a folder for each run. Rejects with `RunError` if it cannot start. */
export async function benchmarkReadModes(
  { config, registry, reportsDir, command, runCommand }: BenchmarkOptions,
  context: SeriesContext,
): Promise<ResultDocument> {
  checkReportsDir(reportsDir);
  const folder = join(reportsDir, makeRunFolder(reportsDir, "read-modes", new Date()));
  const run = (written: WrittenPlan, progress: Progress): Promise<RunResult> => {
    const plan = parsePlan(JSON.stringify(written), "read-modes", randomSeed, registry);
    return runPlan({ ...context, progress, plan, registry, command: runCommand, reportsDir: folder, keep: false });
  };
  return await saveReadModes(await measureReadModes(config, run, context), command, folder);
}
