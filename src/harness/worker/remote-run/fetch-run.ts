/** Fetches the results that a run has left in a cluster, after an outage or because its command was killed. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { checkReportsDir, makeFolder } from "../../run/folder.ts";
import { unlessForced, unlessInterrupted } from "../../run/hooks.ts";
import type { RunOptions, RunResult } from "../../run/options.ts";
import { RunNamespace } from "../../runtimes/kubernetes/namespace/run-namespace.ts";
import { connectionSettings } from "../../runtimes/kubernetes/settings.ts";
import { RemoteResults } from "./results.ts";

type FetchOptions = Pick<
  RunOptions,
  "kubernetes" | "reportsDir" | "environment" | "progress" | "interruption" | "noPage"
>;

/**
 * Waits for the run in the namespace `name` if it is still going, and then resolves and rejects as `runPlan` does. A
 * forced stop leaves the results where they are.
 */
export async function fetchRun(name: string, options: FetchOptions): Promise<RunResult> {
  const { reportsDir, environment, progress, interruption } = options;
  checkReportsDir(reportsDir);
  const connection = connectionSettings(options.kubernetes ?? {}, environment);
  const context = { environment, log: (text: string) => progress.log(text), signal: interruption.signal };
  const adopting = RunNamespace.adopt(name, connection, context);
  const { namespace, results } = await unlessInterrupted(
    adopting,
    interruption,
    "the results were fetched; they stay in the cluster",
  );
  try {
    const { run, pod } = results;
    // A killed run has left its folder empty.
    const isEmpty = existsSync(join(reportsDir, run)) && readdirSync(join(reportsDir, run)).length === 0;
    const folder = join(reportsDir, isEmpty ? run : makeFolder(reportsDir, run));
    const collecting = new RemoteResults({ ...options, namespace, run, folder, pods: [pod] }).collect();
    return await unlessForced(collecting, interruption, { aftermath: "the results stay in the cluster" });
  } finally {
    namespace.leave();
  }
}
