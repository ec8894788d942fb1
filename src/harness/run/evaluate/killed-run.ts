/** Gives a run that was killed the files of a finished one, from the history and the events that it had written. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { runChecks } from "../../checks/run-checks.ts";
import {
  isUnfinished,
  RUN_FILES,
  readPlan,
  readSamples,
  writeEvents,
  writeSamples,
  writeVerdict,
} from "../../history/run-files.ts";
import { readUnfinished, type UnfinishedRun } from "../../history/unfinished.ts";
import { isRunning } from "../../host/pid.ts";
import { LEASES } from "../../load/kinds/leases.ts";
import { samplesOf } from "../../metrics/samples.ts";
import { isIdle, type Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { settingsOf } from "../../plan/workloads.ts";
import { BUILT_IN, type Registry } from "../../registry.ts";
import { RunError } from "../error.ts";
import { sharesStore } from "../observe/load.ts";
import { type ReadTables, readRunTables } from "./read-tables.ts";

/** Why such a run cannot pass. */
export const KILLED = "the run was killed or did not finish";
const PARTIAL = `${KILLED}: the metrics end with its stored history, and requests in flight count as errors`;

/** Gives a killed run a verdict if it has none, and leaves any other folder as it is. Loads no plugin. */
export async function concludeIfKilled(folder: string): Promise<void> {
  if (!isUnfinished(folder) || existsSync(join(folder, RUN_FILES.verdict))) return;
  await checkKilledRun(folder, BUILT_IN);
}

/** Whether an unfinished run got as far as its checks. Only samples that it wrote itself have the account's totals. */
export function isFullyRecorded(folder: string): boolean {
  return existsSync(join(folder, RUN_FILES.samples)) && readSamples(folder).account !== undefined;
}

/**
 * Checks an unfinished run, and writes its verdict and the files that it lacks. A violation or a crash fails it, and it
 * is inconclusive otherwise. Rejects with `RunError` if it is still running, or as the readers of its files do.
 */
export async function checkKilledRun(folder: string, registry: Registry): Promise<Verdict> {
  const unfinished = readUnfinished(folder);
  const { harness } = unfinished.header;
  // A run that is alive out of sight loses nothing: it replaces these files when it ends.
  if (isRunning(harness)) throw new RunError(`${folder} is still running, in process ${harness.pid}`, "usage");
  const plan = readPlan(folder);
  const tables = await readRunTables(folder, plan, registry, unfinished.events);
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
  );
  if (!isRecorded) {
    writeEvents(folder, events);
    writeSamples(folder, samples);
  }
  writeVerdict(folder, verdict);
  return verdict;
}

/** The history is written later than the events. Measuring beyond its end would show an outage that never was. */
function partialSamples(
  plan: Plan,
  { header, events }: UnfinishedRun,
  { operations, watchEvents }: ReadTables,
): Samples {
  const { run, command, startedAt, environment } = header;
  const recordedNs = operations.length === 0 ? 0 : operations.startNs.get(operations.length - 1);
  const input = {
    run,
    command,
    startedAt,
    durationNs: recordedNs,
    environment: { ...environment, warnings: [...environment.warnings, PARTIAL] },
    phases: plan.phases,
    events: events.filter(({ atNs }) => atNs <= recordedNs),
    unsent: 0,
    cpu: [],
  };
  return { ...samplesOf(input, operations, watchEvents), durationNs: Math.max(recordedNs, events.at(-1)?.atNs ?? 0) };
}
