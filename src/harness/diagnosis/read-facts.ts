/** Reads the facts for a diagnosis from a run's folder. */

import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { readLogEnd } from "../host/managed-process.ts";
import { dumpedMembers, type RunEvent } from "../model/events.ts";
import { DUMP_START } from "../model/goroutine-dump.ts";
import type { Verdict } from "../model/verdict.ts";
import { allRecordsOf } from "../stored/open-run.ts";
import { HistoryError } from "../stored/reader.ts";
import { logOf, readEvents, readPlan, readSamples, readVerdict } from "../stored/run-files.ts";
import { withVerdictFacts } from "../stored/upgrade/facts.ts";
import { crashFrames, crashSignature } from "../targets/crash-signature.ts";
import { FACTS_MAX, RequestFacts, type RunFacts } from "./facts.ts";
import { type LogEntry, logParser } from "./timeline.ts";

/** Reading a night's history again would hold up its verdict. */
const RECORDS_MAX = 2_000_000;

/** Streams the history and the members' logs. Rejects with `RunFileError` or a system error. */
export async function readFacts(folder: string, verdict: Verdict = readVerdict(folder)): Promise<RunFacts> {
  const events = readEvents(folder).toSorted((a, b) => a.atNs - b.atNs);
  const requests = new RequestFacts();
  let records = 0;
  for await (const record of allRecordsOf(folder)) {
    requests.add(record);
    if (++records > RECORDS_MAX) throw new HistoryError(`${folder}: its history is too long`);
  }
  const log = await readLogs(folder, events);
  const frames = readFrames(folder, events);
  // A run in epochs that is checked again keeps what an earlier release has found in its deleted epochs.
  return { plan: readPlan(folder), verdict: withVerdictFacts(verdict), events, log, frames, requests };
}

async function readLogs(folder: string, events: readonly RunEvent[]): Promise<readonly LogEntry[]> {
  const startedAtMs = Date.parse(readSamples(folder).startedAt);
  const members = new Set(events.flatMap((event) => (event.kind === "member-started" ? event.member : [])));
  const entries: LogEntry[] = [];
  for (const member of members) {
    const parse = logParser(member, startedAtMs);
    for await (const line of logLines(folder, member)) {
      const entry = parse(line);
      if (entry !== null && entries.length < FACTS_MAX) entries.push(entry);
    }
  }
  return entries.sort((a, b) => a.atNs - b.atNs);
}

/** The lines of a member's log; none if the run has no such log. */
export function logLines(folder: string, member: string): AsyncIterable<string> | readonly string[] {
  const file = logOf(folder, member);
  return file === null ? [] : createInterface({ input: createReadStream(file) });
}

/** A trial ends at a crash, so the stack trace is at the end of the member's log. */
function readFrames(folder: string, events: readonly RunEvent[]): RunFacts["frames"] {
  const frames = new Map<string, readonly string[]>();
  for (const event of events) {
    if (event.kind !== "member-exited" || event.reason === undefined || frames.has(event.reason)) continue;
    const file = logOf(folder, event.member);
    const log = file === null ? "" : readLogEnd(file);
    // A member that was restarted after its crash may have hung later.
    const end = dumpedMembers(events).includes(event.member) ? log.slice(0, log.lastIndexOf(DUMP_START)) : log;
    if (crashSignature(end) === event.reason) frames.set(event.reason, crashFrames(end));
  }
  return frames;
}
