/** Computes a run's verdict from its history, events and metrics, either in memory or from stored files. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { type LivenessOptions, RECOVERY_ELECTIONS } from "../../checks/liveness/liveness.ts";
import { runChecks } from "../../checks/run-checks.ts";
import { amendVerdict } from "../../checks/verdict.ts";
import { clockRatesOf } from "../../faults/kinds/clock.ts";
import type { Recorder } from "../../history/recorder.ts";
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
} from "../../history/run-files.ts";
import { LEASES } from "../../load/kinds/leases.ts";
import { measuredIntervals } from "../../metrics/intervals.ts";
import { metricsOf } from "../../metrics/metrics.ts";
import { evaluateRunThresholds, readThresholds } from "../../metrics/thresholds.ts";
import type { AppRecord } from "../../model/app-checks.ts";
import { type RunEvent, wasCutShort } from "../../model/events.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { ABOUT_RUN } from "../../model/outcome.ts";
import { isIdle, type Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import { isContention } from "../../model/starvation.ts";
import type { Verdict } from "../../model/verdict.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";
import { memberFlags } from "../launch/extra-targets.ts";
import { sharesStore } from "../observe/load.ts";
import { electionTimeoutMsOf, hasQuota } from "../observe/recovery.ts";
import { toWriteError } from "../write-error.ts";
import { faultWarnings } from "./fault-warnings.ts";
import { afterInterrupt, gate } from "./gate.ts";
import { checkKilledRun, isFullyRecorded, KILLED } from "./killed-run.ts";
import { missWarnings } from "./misses.ts";
import { type ReadTables, readRunTables, readTables } from "./read-tables.ts";
import { currentSamples, starvationOf } from "./released-samples.ts";
import { isExplainedByStall, stabilityWarnings } from "./stability.ts";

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

/** Derives the liveness check's options from `plan`. Errors are counted per interval of `intervals`. */
export function livenessOptionsOf(
  plan: Plan,
  registry: Registry,
  intervals: LivenessOptions["intervals"],
  starvation: LivenessOptions["starvation"],
  account: LivenessOptions["account"],
): LivenessOptions {
  return {
    intervals,
    faults: plan.faults,
    clockRates: clockRatesOf(plan.faults, registry.faults),
    thresholds: readThresholds(plan).thresholds,
    electionTimeoutMs: electionTimeoutMsOf(plan, registry),
    deadlineMs: plan.clients.deadlineMs,
    hasQuota: hasQuota(plan, registry),
    starvation,
    account,
  };
}

/** The faults that compact the store, which the history does not show. */
function compactingFaults(plan: Plan, registry: Registry): string[] {
  return plan.faults.flatMap(({ name, fault }) => {
    const { compacts } = registry.faults.find((kind) => kind.name === fault.kind) ?? {};
    return (typeof compacts === "function" ? compacts(fault) : compacts) ? name : [];
  });
}

function checkTables(
  { plan, registry, events, samples, appRecords = [] }: RunFacts,
  tables: ReadTables,
  account: LivenessOptions["account"],
): Verdict {
  const interrupted = events.find((event) => event.kind === "interrupted");
  const { thresholds } = readThresholds(plan);
  const intervals = measuredIntervals(plan.phases, events, samples.durationNs);
  const checked = runChecks(tables, {
    kinds: registry.checks,
    checks: plan.checks,
    leases: settingsOf(plan, LEASES)?.count ?? 0,
    hasUnrecordedCompactions: "--auto-compaction-retention" in memberFlags(plan, registry),
    compactingFaults: compactingFaults(plan, registry),
    isShared: sharesStore(plan),
    apps: plan.apps && {
      planned: plan.apps,
      records: appRecords,
      starvation: starvationOf(samples).filter((stall) => !isContention(stall)),
    },
    idlePhases: plan.phases.filter(isIdle).map(({ name }) => name),
    windows: samples.windows,
    intervals,
    liveness: {
      ...livenessOptionsOf(plan, registry, intervals, starvationOf(samples), account),
      hasQuota: hasQuota(plan, registry, samples.total?.dbBytes),
      cpuSaturation: samples.cpuSaturation,
    },
    interruptedBy: interrupted === undefined ? null : interrupted.signal,
    doubts: tables.doubts ?? [],
    nowMs: () => performance.now(),
  });
  const measured = thresholds.length === 0 ? samples : currentSamples({ plan, events, samples }, tables);
  const results = evaluateRunThresholds(thresholds, measured, checked);
  // A crashed load worker cuts the phases short, as an interrupt does.
  const mayBeCutShort = wasCutShort(events) || events.some(({ kind }) => kind === "harness-broke");
  const recoveryNs = RECOVERY_ELECTIONS * electionTimeoutMsOf(plan, registry) * 1e6;
  const stability = { plan, members: tables.header.members, events, samples, recoveryNs };
  return gate(
    amendVerdict(checked, [...faultWarnings(events), ...missWarnings(plan, samples), ...stabilityWarnings(stability)]),
    mayBeCutShort ? afterInterrupt(results, plan.phases, intervals) : results,
    (result) => isExplainedByStall(result, stability),
    results.length === 0 ? [] : metricsOf(measured, checked),
  );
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
