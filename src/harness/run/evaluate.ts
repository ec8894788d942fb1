import { existsSync } from "node:fs";
import { join } from "node:path";
import type { LivenessOptions } from "../checks/liveness/liveness.ts";
import { runChecks } from "../checks/run-checks.ts";
import { amendVerdict } from "../checks/verdict.ts";
import type { Recorder } from "../history/recorder.ts";
import { historyOf, RUN_FILES, readEvents, readPlan, readSamples, writeVerdict } from "../history/run-files.ts";
import { LEASES } from "../load/kinds/leases.ts";
import { measuredIntervals } from "../metrics/intervals.ts";
import { evaluateRunThresholds, readThresholds } from "../metrics/thresholds.ts";
import type { RunEvent } from "../model/events.ts";
import type { HistoryHeader } from "../model/history.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import { RUN_SUBJECT, type Verdict } from "../model/verdict.ts";
import { settingsOf } from "../plan/workloads.ts";
import type { Registry } from "../registry.ts";
import { memberFlags } from "./extra-targets.ts";
import { afterInterrupt, gate } from "./gate.ts";
import { type ReadTables, readTables } from "./read-tables.ts";
import { electionTimeoutMsOf } from "./recovery.ts";
import { currentSamples, starvationOf } from "./released-samples.ts";

/** What a run's verdict needs beside its history. */
export interface RunFacts {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
}

/**
 * Judges a run's folder by its files and writes verdict.json there; one that was killed has left only its history. Throws `HistoryError` and
 * the system's errors.
 */
export async function checkRunFolder(folder: string, registry: Registry): Promise<Verdict> {
  if (!existsSync(join(folder, RUN_FILES.samples))) return await checkUnfinished(folder, registry);
  const run = { plan: readPlan(folder), registry, events: readEvents(folder), samples: readSamples(folder) };
  const verdict = checkTables(run, await readTables(historyOf(folder), run.events));
  writeVerdict(folder, verdict);
  return verdict;
}

/** A plan asks for more than its history can show, so a run without its samples can fail but not pass. */
async function checkUnfinished(folder: string, registry: Registry): Promise<Verdict> {
  const verdict = await checkHistory(historyOf(folder), registry);
  if (verdict.outcome.status !== "PASS" || !existsSync(join(folder, RUN_FILES.plan))) return verdict;
  const summary = `Not decided: ${join(folder, RUN_FILES.samples)} is missing, so crashes, liveness and thresholds were not checked`;
  return amendVerdict(verdict, [{ subject: RUN_SUBJECT, kind: "inconclusive", summary }]);
}

/** Judges a run that has just ended from memory, whatever became of its files. */
export function checkRecorded(run: RunFacts, header: HistoryHeader, recorder: Recorder): Verdict {
  const { operations, watchEvents, watchers, leases, otherRecords: lists } = recorder;
  return checkTables(run, {
    header,
    operations,
    watchEvents,
    watchers,
    leases,
    events: run.events,
    lists: lists.filter((record) => record.type === "list"),
    compactions: lists.filter((record) => record.type === "compaction"),
    locks: lists.filter((record) => record.type === "lock"),
    custom: lists.filter((record) => record.type === "custom"),
  });
}

/** What the liveness check needs to know of a run of `plan`; errors count in `intervals`. */
export function livenessOptionsOf(
  plan: Plan,
  registry: Registry,
  intervals: LivenessOptions["intervals"],
  starvation: LivenessOptions["starvation"],
): LivenessOptions {
  return {
    intervals,
    faults: plan.faults,
    thresholds: readThresholds(plan).thresholds,
    electionTimeoutMs: electionTimeoutMsOf(plan, registry),
    deadlineMs: plan.clients.deadlineMs,
    hasQuota: "--quota-backend-bytes" in memberFlags(plan, registry),
    starvation,
  };
}

function checkTables({ plan, registry, events, samples }: RunFacts, tables: ReadTables): Verdict {
  const interrupted = events.find((event) => event.kind === "interrupted");
  const { thresholds } = readThresholds(plan);
  const stretches = measuredIntervals(plan.phases, events, samples.durationNs);
  const checked = runChecks(tables, {
    kinds: registry.checks,
    checks: plan.checks,
    leases: settingsOf(plan, LEASES)?.count ?? 0,
    hasUnrecordedCompactions: registry.faults.some(
      (kind) => kind.compacts && plan.faults.some(({ fault }) => fault.kind === kind.name),
    ),
    windows: samples.windows,
    intervals: stretches,
    liveness: livenessOptionsOf(plan, registry, stretches, starvationOf(samples)),
    interruptedBy: interrupted === undefined ? null : interrupted.signal,
    doubts: tables.doubts ?? [],
    nowMs: () => performance.now(),
  });
  const measured = thresholds.length === 0 ? samples : currentSamples({ plan, events, samples }, tables);
  const results = evaluateRunThresholds(thresholds, measured, checked);
  return gate(checked, interrupted === undefined ? results : afterInterrupt(results, plan.phases, stretches));
}

/** Judges a history file alone: what needs the run's events is left out, and so is a check that finds nothing to judge. */
export async function checkHistory(file: string, registry: Registry, bytesMax?: number): Promise<Verdict> {
  const records = await readTables(file, [], bytesMax);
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
