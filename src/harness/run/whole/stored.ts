/** Checks a run with a whole history again from its folder. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { OnProgress } from "../../checks/progress.ts";
import { amendVerdict } from "../../checks/verdict.ts";
import { KILLED } from "../../model/doubts.ts";
import { ABOUT_RUN } from "../../model/outcome.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { Registry } from "../../registry.ts";
import { readRun, samplesToEvaluate } from "../../stored/read-run.ts";
import { historyOf, isUnfinished, RUN_FILES, readAccount, readAppRecords } from "../../stored/run-files.ts";
import { checkHistory, checkTables } from "../evaluate/evaluate.ts";
import { readRunTables } from "../evaluate/read-tables.ts";
import { withOutagesRemeasured } from "../evaluate/remeasure-outages.ts";
import type { CheckedRun } from "../layout.ts";
import { checkKilledRun, isFullyRecorded } from "./killed-run.ts";

/** See `HistoryLayout.check`. */
export async function checkWholeRun(folder: string, registry: Registry, onProgress?: OnProgress): Promise<CheckedRun> {
  const wasKilled = isUnfinished(folder);
  if (wasKilled && !isFullyRecorded(folder)) return await checkKilledRun(folder, registry, onProgress);
  if (!existsSync(join(folder, RUN_FILES.samples)))
    return { verdict: await checkWithoutSamples(folder, registry, onProgress), isPartial: true };
  const stored = readRun(folder);
  const { plan, events } = stored;
  const appRecords = readAppRecords(folder, plan);
  const tables = await readRunTables(folder, plan, registry, events, onProgress);
  const { samples, remeasured = samples } = samplesToEvaluate(stored, tables);
  const account = readAccount(folder, samples);
  const measured = withOutagesRemeasured(remeasured, stored, registry, tables, account);
  const run = { plan, registry, events, appRecords, onProgress, samples, remeasured: measured };
  const doubts = [...(tables.doubts ?? []), ...(wasKilled ? [KILLED] : [])];
  return { verdict: checkTables(run, { ...tables, doubts }, account) };
}

/**
 * Checks a run that has no samples.json. It can fail but not pass, because a history alone cannot verify all that a
 * plan requires.
 */
async function checkWithoutSamples(folder: string, registry: Registry, onProgress?: OnProgress): Promise<Verdict> {
  const verdict = await checkHistory(historyOf(folder), registry, { onProgress });
  if (verdict.outcome.status !== "PASS" || !existsSync(join(folder, RUN_FILES.plan))) return verdict;
  const summary = `${join(folder, RUN_FILES.samples)} is missing, so crashes, liveness and thresholds were not checked`;
  return amendVerdict(verdict, [{ ...ABOUT_RUN, kind: "inconclusive", cause: "no-result", summary }]);
}
