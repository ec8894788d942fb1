/** Computes a run's verdict from its history, events and metrics, either in memory or from stored files. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { displayName } from "../../../env/node/text-files.ts";
import type { AppRecord } from "../../apps/model/checks.ts";
import type { LivenessOptions } from "../../checks/liveness/liveness.ts";
import { runChecks } from "../../checks/run-checks.ts";
import { amendVerdict } from "../../checks/verdict.ts";
import type { Recorder } from "../../history/recorder.ts";
import type { RunEvent } from "../../model/events.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { ABOUT_RUN } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import { isContention } from "../../model/starvation.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { Registry } from "../../registry.ts";
import { isInEpochs } from "../../stored/epochs/files.ts";
import { HistoryError } from "../../stored/reader.ts";
import {
  historyOf,
  isUnfinished,
  RUN_FILES,
  readAccount,
  readAppRecords,
  readEvents,
  readPlan,
  readSamples,
  writeVerdict,
} from "../../stored/run-files.ts";
import { checkRunInEpochs } from "../epochs/stored.ts";
import { toWriteError } from "../write-error.ts";
import { checkSettingsOf } from "./check-settings.ts";
import { checkKilledRun, isFullyRecorded } from "./killed-run.ts";
import { type ReadTables, readRunTables, readTables } from "./read-tables.ts";
import { currentSamples, starvationOf } from "./released-samples.ts";
import { KILLED } from "./remains.ts";
import { withMetrics } from "./with-metrics.ts";

/** The inputs of a run's verdict other than its history. */
interface RunFacts {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly appRecords?: readonly AppRecord[];
}

/**
 * Checks a run from the files in its folder and writes verdict.json there. A killed run cannot pass. If it left
 * only its history, as up to release 4da1c54c, nothing is written. Rejects with `HistoryError` or a file system error.
 */
export async function checkRunFolder(folder: string, registry: Registry): Promise<Verdict> {
  if (isInEpochs(folder)) return await checkRunInEpochs(folder, registry);
  const wasKilled = isUnfinished(folder);
  if (wasKilled && !isFullyRecorded(folder)) return await checkKilledRun(folder, registry);
  if (!existsSync(join(folder, RUN_FILES.samples))) return await checkWithoutSamples(folder, registry);
  const plan = readPlan(folder);
  const run = {
    plan,
    registry,
    events: readEvents(folder),
    samples: readSamples(folder),
    appRecords: readAppRecords(folder, plan),
  };
  const tables = await readRunTables(folder, plan, registry, run.events);
  const doubts = [...(tables.doubts ?? []), ...(wasKilled ? [KILLED] : [])];
  const verdict = checkTables(run, { ...tables, doubts }, readAccount(folder, run.samples));
  try {
    writeVerdict(folder, verdict);
  } catch (error) {
    throw toWriteError(error, folder, verdict);
  }
  return verdict;
}

/**
 * Checks a run that has no samples.json. It can fail but not pass, because a history alone cannot verify all that a
 * plan requires.
 */
async function checkWithoutSamples(folder: string, registry: Registry): Promise<Verdict> {
  const verdict = await checkHistory(historyOf(folder), registry);
  if (verdict.outcome.status !== "PASS" || !existsSync(join(folder, RUN_FILES.plan))) return verdict;
  const summary = `Inconclusive: ${join(folder, RUN_FILES.samples)} is missing, so crashes, liveness and thresholds were not checked`;
  return amendVerdict(verdict, [{ ...ABOUT_RUN, kind: "inconclusive", cause: "no-result", summary }]);
}

/** Checks a run that has just ended from its in-memory recording, so the verdict does not depend on its files. */
export function checkRecorded(run: RunFacts, header: HistoryHeader, recorder: Recorder): Verdict {
  const { operations, watchEvents } = recorder;
  return checkTables(
    run,
    { header, operations, watchEvents, events: run.events, ...recorder.lists() },
    recorder.account.entries,
  );
}

function checkTables(
  { plan, registry, events, samples, appRecords = [] }: RunFacts,
  tables: ReadTables,
  account: LivenessOptions["account"],
): Verdict {
  const starvation = starvationOf(samples);
  const measured = { ...samples, events, starvation, account, dbBytes: samples.total?.dbBytes };
  const settings = checkSettingsOf(plan, registry, measured);
  const checked = runChecks(tables, {
    ...settings,
    kinds: registry.checks,
    apps: plan.apps && {
      planned: plan.apps,
      records: appRecords,
      starvation: starvation.filter((stall) => !isContention(stall)),
    },
    windows: samples.windows,
    doubts: tables.doubts ?? [],
    nowMs: () => performance.now(),
  });
  const { electionTimeoutMs, thresholds } = settings.liveness;
  const run = { plan, members: tables.header.members, events, samples, electionTimeoutMs };
  return withMetrics(checked, run, thresholds.length === 0 ? samples : currentSamples(run, tables));
}

/**
 * Checks a history file without its run. Skips the checks that need the run's events, and those that find nothing to
 * check.
 */
export async function checkHistory(
  file: string,
  registry: Registry,
  bytesMax?: number,
  content?: AsyncIterable<Uint8Array>,
): Promise<Verdict> {
  const records = await readTables(file, [], bytesMax, content);
  if (records.header.version === 2)
    throw new HistoryError(
      `${displayName(file)} has only one epoch of a run: check the folder of the epoch or the run`,
    );
  return runChecks(records, {
    kinds: registry.checks,
    checks: registry.checks.filter(({ needsEvents }) => !needsEvents).map(({ name }) => name),
    unplanned: true,
    windows: [],
    interruptedBy: null,
    doubts: records.doubts ?? [],
    nowMs: () => performance.now(),
  });
}
