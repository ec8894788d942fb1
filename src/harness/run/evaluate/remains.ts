/** Reads what a killed run left besides its history, and derives its metrics. */
import type { RunHistory } from "../../history/run-history.ts";
import { isRunning } from "../../host/pid.ts";
import { samplesOf } from "../../metrics/samples.ts";
import type { Plan } from "../../model/plan.ts";
import { withQualifiers } from "../../model/qualifiers.ts";
import type { Samples } from "../../model/samples.ts";
import { readUnfinished, type UnfinishedRun } from "../../stored/unfinished.ts";
import { RunError } from "../error.ts";

/** Throws `RunError` if the run is still going, or as `readUnfinished` does. */
export function readKilled(folder: string): UnfinishedRun {
  const unfinished = readUnfinished(folder);
  const { harness } = unfinished.header;
  // A run that is alive out of sight loses nothing: it replaces these files when it ends.
  if (isRunning(harness)) throw new RunError(`${folder} is still running, in process ${harness.pid}`, "usage");
  return unfinished;
}

/** The history is written later than the events. Measuring beyond its end would show an outage that never was. */
export function partialSamples(
  plan: Plan,
  { header, events }: UnfinishedRun,
  { operations, watchEvents, watchers }: Pick<RunHistory, "operations" | "watchEvents" | "watchers">,
): Samples {
  const { run, command, startedAt, environment } = header;
  const recordedNs = operations.length === 0 ? 0 : operations.startNs.get(operations.length - 1);
  const input = {
    run,
    command,
    startedAt,
    durationNs: recordedNs,
    environment: withQualifiers(environment, [{ kind: "killed" }]),
    phases: plan.phases,
    watcherCount: plan.clients.watchersPerMember * plan.members,
    watchers,
    events: events.filter(({ atNs }) => atNs <= recordedNs),
    unsent: 0,
    cpu: [],
  };
  return { ...samplesOf(input, operations, watchEvents), durationNs: Math.max(recordedNs, events.at(-1)?.atNs ?? 0) };
}
