/** Computes a run's verdict from its history, events and metrics. */

import { displayName } from "../../../env/node/text-files.ts";
import type { AppRecord } from "../../apps/model/checks.ts";
import type { LivenessOptions } from "../../checks/liveness/liveness.ts";
import type { OnProgress } from "../../checks/progress.ts";
import { runChecks } from "../../checks/run-checks.ts";
import type { Recorder } from "../../history/recorder.ts";
import type { RunEvent } from "../../model/events.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { isContention } from "../../model/host-stalls.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { Registry } from "../../registry.ts";
import { HistoryError } from "../../stored/reader.ts";
import { checkSettingsOf } from "./check-settings.ts";
import { type ReadOptions, type ReadTables, readTables } from "./read-tables.ts";
import { withMetrics } from "./with-metrics.ts";

/** The inputs of a run's verdict other than its history. */
interface RunFacts {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  /** What the thresholds are evaluated on. Default: `samples`. */
  readonly remeasured?: Samples | undefined;
  readonly appRecords?: readonly AppRecord[];
  readonly onProgress?: OnProgress | undefined;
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

/** Runs the plan's checks, liveness and thresholds on a whole history. */
export function checkTables(
  { plan, registry, events, samples, remeasured, appRecords = [], onProgress }: RunFacts,
  tables: ReadTables,
  account: LivenessOptions["account"],
): Verdict {
  const { starvation = [] } = samples;
  const measured = { ...samples, events, starvation, account, dbBytes: samples.total?.dbBytes };
  const settings = checkSettingsOf(plan, registry, measured);
  const checked = runChecks(
    tables,
    {
      ...settings,
      kinds: registry.checks,
      apps: plan.apps && {
        planned: plan.apps,
        records: appRecords,
        hostStalls: starvation.filter((stall) => !isContention(stall)),
      },
      windows: samples.windows,
      doubts: tables.doubts ?? [],
      nowMs: () => performance.now(),
    },
    onProgress,
  );
  const { electionTimeoutMs, exceededLimits } = settings.liveness;
  const run = {
    plan,
    members: tables.header.members,
    events,
    samples,
    electionTimeoutMs,
    exceededLimits,
    unchecked: settings.unchecked,
  };
  return withMetrics(checked, run, remeasured);
}

/**
 * Checks a history file without its run. Skips the checks that need the run's events, and those that find nothing to
 * check.
 */
export async function checkHistory(file: string, registry: Registry, options: ReadOptions = {}): Promise<Verdict> {
  const records = await readTables(file, [], options);
  if (records.header.version === 2 || records.header.isEpoch)
    throw new HistoryError(
      `${displayName(file)} has only one epoch of a run: check the folder of the epoch or the run`,
    );
  return runChecks(
    records,
    {
      kinds: registry.checks,
      checks: registry.checks.filter(({ needsEvents }) => !needsEvents).map(({ name }) => name),
      unplanned: true,
      windows: [],
      interruptedBy: null,
      doubts: records.doubts ?? [],
      nowMs: () => performance.now(),
    },
    options.onProgress,
  );
}
