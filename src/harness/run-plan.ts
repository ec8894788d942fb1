/** Runs a plan where its runtime says: in this process, or in a load pod on Kubernetes. */
import { dirname } from "node:path";
import { isExternal } from "./model/plan.ts";
import { writeCsv } from "./report/csv.ts";
import { unlessForced } from "./run/hooks.ts";
import type { RunOptions, RunResult } from "./run/options.ts";
import { FORCED_STOP_AFTERMATH, runLocally } from "./run/run.ts";
import { toWriteError } from "./run/write-error.ts";

/**
 * Launches the cluster, applies the load and faults, checks the history and writes the report. Rejects with `RunError`
 * or `EnvironmentError` if the run cannot start, if it is stopped by force, or if its files cannot be written.
 */
export async function runPlan(options: RunOptions): Promise<RunResult> {
  const result = await executePlan(options);
  const folder = dirname(result.reportPath);
  try {
    if (options.csv === true) writeCsv(folder);
  } catch (error) {
    throw toWriteError(error, folder, result.verdict);
  }
  return result;
}

async function executePlan(options: RunOptions): Promise<RunResult> {
  const { plan, onEvent, interruption } = options;
  // A caller that observes the cluster cannot do so from another machine, and is refused by `findRuntime`.
  options.progress.setClock?.(null);
  const isRemote = plan.runtime === "kubernetes" && onEvent === undefined;
  if (!isRemote || isExternal(plan.target)) return await runLocally(options);
  // Imported lazily, because other runtimes need none of it.
  const { RemoteRun } = await import("./worker/remote-run/remote-run.ts");
  const run = new RemoteRun(options, plan.target);
  return await unlessForced(run.execute(), interruption, { aftermath: FORCED_STOP_AFTERMATH, kill: () => run.kill() });
}
