/** Adds to a run's verdict the repairs of a Raft log that its members' logs rule out. */
import type { RunEvent } from "../model/events.ts";
import { isSystemError } from "../model/exit.ts";
import { LOG_REPAIRS, type UnusedRepair } from "../model/log-repairs.ts";
import type { Verdict } from "../model/verdict.ts";
import { readRunHeader } from "../stored/open-run.ts";
import { RunFileError } from "../stored/run-file-error.ts";
import { readEvents, readPlan, readSamples } from "../stored/run-files.ts";
import { logLines } from "./read-facts.ts";
import { RepairLog } from "./repair-log.ts";
import { type RepairFacts, settingsFor } from "./repair-settings.ts";
import { separationsOf } from "./separations.ts";

/** Adds `unusedRepairs` from the records in `folder`, and changes nothing else. Unreadable records rule nothing out. */
export async function withUnusedRepairs(folder: string, verdict: Verdict): Promise<Verdict> {
  try {
    const events = readEvents(folder).toSorted((a, b) => a.atNs - b.atNs);
    const logs = await readRepairLogs(folder, events);
    if (!LOG_REPAIRS.some((repair) => logs.values().some((log) => log.rulesOut(repair)))) return verdict;
    const [plan, samples, { implementation }] = [readPlan(folder), readSamples(folder), await readRunHeader(folder)];
    const { build, otherBuilds = [] } = samples.environment;
    const versions = [build, ...otherBuilds].flatMap((one) => (one?.version ?? "").split(",").map((v) => v.trim()));
    const goVersions = implementation === "go-etcd" ? versions : [];
    const separations = separationsOf(events, plan.members);
    const unusedRepairs = unusedRepairsOf({ plan, events, samples, separations, logs, goVersions });
    return unusedRepairs.length === 0 ? verdict : { ...verdict, unusedRepairs };
  } catch (error) {
    if (error instanceof RunFileError || isSystemError(error)) return verdict;
    throw error;
  }
}

/** A single member has no peer to repair its log, and only a leader that was cut off is expected to lose entries. */
export function unusedRepairsOf(facts: RepairFacts): readonly UnusedRepair[] {
  const { events, logs, separations } = facts;
  if (logs.size < 2 || events.some(({ kind }) => kind === "log-unchecked")) return [];
  const wasLeaderCutOff = separations.some(({ cutOffLeader }) => cutOffLeader !== null);
  return LOG_REPAIRS.filter((repair) => repair === "snapshot" || wasLeaderCutOff)
    .filter((repair) => logs.values().every((log) => log.rulesOut(repair)))
    .map((repair) => {
      const set = settingsFor(repair, facts);
      return { repair, followsFault: separations.length > 0, ...(set !== null && { set }) };
    });
}

/** The logs of the members that faultline has started, which an existing cluster has none of. */
async function readRepairLogs(folder: string, events: readonly RunEvent[]): Promise<ReadonlyMap<string, RepairLog>> {
  const starts = events.filter((event) => event.kind === "member-started");
  const logs = new Map<string, RepairLog>();
  for (const [member, own] of Map.groupBy(starts, (start) => start.member)) {
    const log = new RepairLog(own.length);
    for await (const line of logLines(folder, member)) log.add(line);
    logs.set(member, log);
  }
  return logs;
}
