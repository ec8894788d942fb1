/** Says what led up to a run's first crash and first outage. The proof of a violation has its own circumstances. */

import type { RunEvent } from "../../model/events.ts";
import { faultSpans } from "../../model/fault-spans.ts";
import { formatTimestamp } from "../../model/format.ts";
import { precedingFault, precedingText } from "../../model/preceding-fault.ts";
import type { Verdict } from "../../model/verdict.ts";
import { type LogLine, readableLine, timedLines } from "../../report/run/member-log.ts";
import { redact } from "../../secrets/known.ts";
import { logOf } from "../../stored/run-files.ts";

const FAULTS_MAX = 4;
const ERROR_LINE = /^\{"level":"error"|^\S+ \S+ E \| /;
/** Since 3.5, etcd logs many failures only as warnings, such as that of a defragmentation. */
const WARNING_LINE = /^\{"level":"warn"|^\S+ \S+ W \| /;

/** `startedMs` is the wall time of the time 0. Rejects on a read error. */
export async function readCircumstances(
  folder: string,
  verdict: Verdict,
  events: readonly RunEvent[],
  startedMs: number,
): Promise<readonly string[]> {
  const inOrder = events.toSorted((a, b) => a.atNs - b.atNs);
  return [...(await crashLines(folder, inOrder, startedMs)), ...outageLines(verdict, inOrder)];
}

async function crashLines(folder: string, events: readonly RunEvent[], startedMs: number): Promise<readonly string[]> {
  const crash = events.filter((event) => event.kind === "member-exited").find(({ crashed }) => crashed);
  if (crash === undefined) return [];
  const { member, atNs } = crash;
  const fault = precedingFault(events, atNs, member);
  const start = events.findLast((one) => one.kind === "member-started" && one.member === member && one.atNs < atNs);
  return [
    `${member} crashed at ${formatTimestamp(atNs)}${fault ? `, ${precedingText(fault)}` : ""}.`,
    ...(await lastErrorLines(timedLines(logOf(folder, member), startedMs), start?.atNs ?? 0, atNs)),
  ];
}

/** Quotes the last error of a period, and the last warning unless an error follows it. */
async function lastErrorLines(log: AsyncIterable<LogLine>, fromNs: number, toNs: number): Promise<readonly string[]> {
  const last = new Map<"error" | "warning", LogLine>();
  for await (const line of log) {
    if (line.atNs < fromNs || line.atNs > toNs) continue;
    if (ERROR_LINE.test(line.text)) {
      last.clear();
      last.set("error", line);
    } else if (WARNING_LINE.test(line.text)) last.set("warning", line);
  }
  return [...last].map(
    ([level, { atNs, text }]) => `Its last logged ${level}, at ${formatTimestamp(atNs)}: ${readableLine(redact(text))}`,
  );
}

function outageLines({ outcome }: Verdict, events: readonly RunEvent[]): readonly string[] {
  const outage = outcome.reasons.find(({ kind }) => kind === "liveness");
  if (outage === undefined) return [];
  const onsetNs = outage.window?.startNs;
  const when = onsetNs === undefined ? "in the run" : `before the liveness failure at ${formatTimestamp(onsetNs)}`;
  const spans = faultSpans(events);
  const faults = events
    .filter((event) => event.kind === "fault-injected")
    .filter(({ atNs }) => onsetNs === undefined || atNs <= onsetNs)
    .map(({ atNs, fault, description }, i) => {
      const toNs = spans[i]?.toNs ?? null;
      return `  ${formatTimestamp(atNs)} to ${toNs === null ? "the end" : formatTimestamp(toNs)}  ${fault}: ${description}`;
    });
  if (faults.length === 0) return [`No fault was injected ${when}.`];
  const which = faults.length > FAULTS_MAX ? `The last ${FAULTS_MAX} of ${faults.length} faults` : "The faults";
  return [`${which} ${when}:`, ...faults.slice(-FAULTS_MAX)];
}
