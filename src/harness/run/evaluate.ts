import { existsSync } from "node:fs";
import { join } from "node:path";
import { CHECK_KINDS } from "../checks/catalogue.ts";
import type { LivenessOptions } from "../checks/liveness/liveness.ts";
import { judge } from "../checks/run-checks.ts";
import { amendVerdict } from "../checks/verdict.ts";
import { FAULT_KINDS } from "../faults/catalogue.ts";
import type { Recorder } from "../history/recorder.ts";
import { historyOf, RUN_FILES, readEvents, readPlan, readSamples, writeVerdict } from "../history/run-files.ts";
import { LEASES } from "../load/kinds/leases.ts";
import { measuredStretches } from "../metrics/intervals.ts";
import { judgeRunThresholds, readThresholds } from "../metrics/thresholds.ts";
import type { RunEvent } from "../model/events.ts";
import type { HistoryHeader } from "../model/history.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import { RUN_SUBJECT, type Verdict } from "../model/verdict.ts";
import { askedOf } from "../plan/load.ts";
import { memberFlags } from "./extra-targets.ts";
import { afterInterrupt, gate } from "./gate.ts";
import { type ReadTables, readTables } from "./read-tables.ts";
import { electionTimeoutMsOf } from "./recovery.ts";
import { currentSamples, starvationOf } from "./released-samples.ts";

/** What can be said of a history that comes without the run it belongs to. */
const CHECKS_OF_A_HISTORY: readonly string[] = CHECK_KINDS.filter(({ needsEvents }) => !needsEvents).map(
  ({ name }) => name,
);

/** What a run's verdict needs beside its history. */
export interface RunFacts {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
}

/**
 * Judges a run's folder by its files and writes verdict.json there; one that was killed has left only its history. Throws `HistoryError` and
 * the system's errors.
 */
export async function judgeRun(folder: string): Promise<Verdict> {
  if (!existsSync(join(folder, RUN_FILES.samples))) return await judgeUnfinished(folder);
  const run = { plan: readPlan(folder), events: readEvents(folder), samples: readSamples(folder) };
  const verdict = judgeTables(run, await readTables(historyOf(folder), run.events));
  writeVerdict(folder, verdict);
  return verdict;
}

/** A plan asks for more than its history can show, so a run without its samples can fail but not pass. */
async function judgeUnfinished(folder: string): Promise<Verdict> {
  const verdict = await judgeHistory(historyOf(folder));
  if (verdict.outcome.status !== "PASS" || !existsSync(join(folder, RUN_FILES.plan))) return verdict;
  const summary = `Not decided: ${join(folder, RUN_FILES.samples)} is missing, so crashes, liveness and thresholds were not checked`;
  return amendVerdict(verdict, [{ subject: RUN_SUBJECT, kind: "inconclusive", summary }]);
}

/** Judges a run that has just ended from memory, whatever became of its files. */
export function judgeRecorded(run: RunFacts, header: HistoryHeader, recorder: Recorder): Verdict {
  const { operations, watchEvents, watchers, leases, lists } = recorder;
  return judgeTables(run, {
    header,
    operations,
    watchEvents,
    watchers,
    leases,
    events: run.events,
    lists: lists.filter((record) => record.type === "list"),
    compactions: lists.filter((record) => record.type === "compaction"),
    locks: lists.filter((record) => record.type === "lock"),
  });
}

/** What the liveness check needs to know of a run of `plan`; errors count in `stretches`. */
export function livenessOptionsOf(
  plan: Plan,
  stretches: LivenessOptions["stretches"],
  starvation: LivenessOptions["starvation"],
): LivenessOptions {
  return {
    stretches,
    faults: plan.faults,
    thresholds: readThresholds(plan).thresholds,
    electionTimeoutMs: electionTimeoutMsOf(plan),
    deadlineMs: plan.clients.deadlineMs,
    hasQuota: "--quota-backend-bytes" in memberFlags(plan),
    starvation,
  };
}

function judgeTables({ plan, events, samples }: RunFacts, tables: ReadTables): Verdict {
  const interrupted = events.find((event) => event.kind === "interrupted");
  const { thresholds } = readThresholds(plan);
  const stretches = measuredStretches(plan.phases, events, samples.durationNs);
  const checked = judge(tables, {
    checks: plan.checks,
    leases: askedOf(plan, LEASES)?.count ?? 0,
    othersCompact: FAULT_KINDS.some(
      (kind) => kind.compacts && plan.faults.some(({ fault }) => fault.kind === kind.name),
    ),
    windows: samples.windows,
    stretches,
    liveness: livenessOptionsOf(plan, stretches, starvationOf(samples)),
    interruptedBy: interrupted === undefined ? null : interrupted.signal,
    doubts: tables.doubts ?? [],
    nowMs: () => performance.now(),
  });
  const measured = thresholds.length === 0 ? samples : currentSamples({ plan, events, samples }, tables);
  const results = judgeRunThresholds(thresholds, measured, checked);
  return gate(checked, interrupted === undefined ? results : afterInterrupt(results, plan.phases, stretches));
}

/** Judges a history file alone: what needs the run's events is left out, and so is a check that finds nothing to judge. */
export async function judgeHistory(file: string, bytesMax?: number): Promise<Verdict> {
  const records = await readTables(file, [], bytesMax);
  return judge(records, {
    checks: CHECKS_OF_A_HISTORY,
    unplanned: true,
    windows: [],
    interruptedBy: null,
    doubts: records.doubts ?? [],
    nowMs: () => performance.now(),
  });
}

/** Whether `path` is the folder of a run rather than a file. */
export function isRunFolder(path: string): boolean {
  return existsSync(historyOf(path));
}
