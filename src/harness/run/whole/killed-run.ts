/** Derives the verdict and the missing files of a killed run from the history and the events that it had written. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { OnProgress } from "../../checks/progress.ts";
import { runChecks } from "../../checks/run-checks.ts";
import { LEASES } from "../../load/kinds/leases/kind.ts";
import { KILLED } from "../../model/doubts.ts";
import { isIdle } from "../../model/plan.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";
import { RUN_FILES, readPlan, readSamples } from "../../stored/run-files.ts";
import { readRunTables } from "../evaluate/read-tables.ts";
import { partialSamples, readKilled } from "../evaluate/remains.ts";
import type { CheckedRun } from "../layout.ts";
import { sharesStore } from "../observe/load.ts";

/** Whether an unfinished run got as far as its checks. Only samples that it wrote itself have the account's totals. */
export function isFullyRecorded(folder: string): boolean {
  return existsSync(join(folder, RUN_FILES.samples)) && readSamples(folder).account !== undefined;
}

/**
 * Checks an unfinished run. A violation or a crash fails it, and it is inconclusive otherwise. Rejects with `RunError`
 * if it is still running, or as the readers of its files do.
 */
export async function checkKilledRun(folder: string, registry: Registry, onProgress?: OnProgress): Promise<CheckedRun> {
  const unfinished = readKilled(folder);
  const plan = readPlan(folder);
  const tables = await readRunTables(folder, plan, registry, unfinished.events, onProgress);
  const isRecorded = isFullyRecorded(folder);
  const samples = isRecorded ? readSamples(folder) : partialSamples(plan, unfinished, tables);
  const events = [...unfinished.events, { atNs: samples.durationNs, kind: "harness-broke", reason: KILLED } as const];
  // Liveness, thresholds and the checks of the final state would take the missing end for a failure of the store.
  const verdict = runChecks(
    { ...tables, events },
    {
      kinds: registry.checks.filter(({ needsEvents }) => !needsEvents),
      checks: plan.checks,
      leases: settingsOf(plan, LEASES)?.count ?? 0,
      isShared: sharesStore(plan),
      idlePhases: plan.phases.filter(isIdle).map(({ name }) => name),
      windows: samples.windows,
      interruptedBy: null,
      nowMs: () => performance.now(),
    },
    onProgress,
  );
  return isRecorded ? { verdict } : { verdict, remains: { events, samples } };
}
