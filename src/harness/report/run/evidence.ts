/**
 * Summarizes a run folder as plain text for `faultline pack`, so that a failure can be understood without the folder.
 */

import type { AppRecord } from "../../apps/model/checks.ts";
import { stepOf } from "../../checks/steps.ts";
import { divergenceLines, divergenceTitle, showedNs } from "../../model/divergence.ts";
import { dumpedMembers, isBookkeeping, type LoggedFailure } from "../../model/events.ts";
import { clip, formatTimestamp, plural } from "../../model/format.ts";
import { DUMP_START } from "../../model/goroutine-dump.ts";
import type { OperationRecord } from "../../model/history.ts";
import { splitMetricName } from "../../model/metric.ts";
import type { Evidence } from "../../model/outcome.ts";
import { redact, withoutStoredValues } from "../../secrets/known.ts";
import type { ConfinedPath } from "../../stored/confined-path.ts";
import { openRunHistory } from "../../stored/open-run.ts";
import { hasOperation } from "../../stored/reader.ts";
import { logOf, readAppRecords, readEvents, readPlan, readSamples, readVerdict } from "../../stored/run-files.ts";
import { eventText } from "../text/event.ts";
import { goroutineExcerpt } from "./goroutines.ts";
import { type LogLine, linesOf, readableLine, readLastLines, readMemberLog } from "./member-log.ts";
import { type MissedInterval, missedIntervals } from "./missed-intervals.ts";
import { notableLines } from "./notable-lines.ts";
import { readStorageLogs, type StorageLogs, withSnapshots } from "./storage-log.ts";

/** The evidence section of a pack, which also holds the plan. The field names are part of the pack format. */
export interface PackEvidence {
  readonly run: string;
  readonly startedAt: string;
  /** The target and version that were tested. */
  readonly system: string;
  readonly faultline: string;
  readonly headline: string;
  /** If members have diverged: which, what last happened to them, and what they had logged about their storage. */
  readonly divergence?: { readonly summary: readonly string[]; readonly logs: StorageLogs };
  /** The fatal message and the stack of each kind of crash, below its event. Absent if there is none. */
  readonly crashes?: readonly string[];
  /** What the liveness check has found. Absent if it passed. */
  readonly outages?: readonly string[];
  /** Each check's first findings, or its summary if it has none. */
  readonly checks: Readonly<Record<string, readonly string[]>>;
  readonly events: readonly string[];
  /** The operations that the findings refer to, in order of start time. */
  readonly operations: readonly string[];
  /** The first sanitizers' reports and matches of `failOnLog`, each below its event. Absent if there is none. */
  readonly logged?: readonly string[];
  /** The blocked goroutines of each member that was stopped with a dump. Absent if none was. */
  readonly goroutines?: Readonly<Record<string, string>>;
  /** For each missed threshold whose logs are quoted, the time of its interval. Absent if there is none. */
  readonly missed?: readonly string[];
  /**
   * Each member's log lines around the first finding, crash or outage, and from the intervals of the missed thresholds.
   * For a threshold on an application, also the output of its instances.
   */
  readonly logs: Readonly<Record<string, readonly string[]>>;
}

const FINDINGS_MAX = 5;
const EVENTS_MAX = 60;
const OPERATIONS_MAX = 60;
const LINES_MAX = 20;
const LOGGED_MAX = 10;
const LOGGED_MAX_CHARACTERS = 20_000;
/** Log lines are taken from this long before and after the first finding, crash or outage. */
const AROUND_NS = 3e9;
const MISSED_MAX = 3;
/** Of a long interval, only the lines this near to its worst moment are read. */
const MISSED_REACH_NS = 300e9;
/** The lines of etcd 3.4's Raft library are dated by the second. */
const MISSED_SLACK_NS = 1e9;

/** Reads the evidence from a run folder. Throws if a file is missing or invalid. */
export async function readEvidence(folder: string, crashTexts: readonly string[] = []): Promise<PackEvidence> {
  const verdict = readVerdict(folder);
  const samples = readSamples(folder);
  const findings = verdict.checks.flatMap((check) => check.findings.slice(0, FINDINGS_MAX));
  const involved = new Set(findings.flatMap(({ operations }) => operations));
  const { header, records } = await openRunHistory(folder, involved.size === 0 ? undefined : hasOperation(involved));
  const operations: string[] = [];
  for await (const record of records) {
    // Crashes and outages need no operations. Otherwise read to the end, because only that detects a damaged file.
    if (involved.size === 0) break;
    if (record.type === "operation" && involved.has(record.id) && operations.length < OPERATIONS_MAX)
      operations.push(operationText(record));
  }
  const events = readEvents(folder);
  const crashes = events.filter((event) => event.kind === "member-exited" && event.crashed);
  const logged = events.filter((event) => event.kind === "failure-logged");
  const outages = verdict.outcome.reasons.filter(({ kind }) => kind === "liveness");
  const onsets = outages.map(({ window }) => ({ atNs: window?.startNs }));
  // A finding may blame a request from long before the members diverged.
  const violations = verdict.divergence ? [{ atNs: showedNs(verdict.divergence) }] : findings;
  const atNs = Math.min(
    ...[...violations, ...crashes, ...logged, ...onsets].map((one) => one.atNs ?? Number.POSITIVE_INFINITY),
  );
  const hasMissed = verdict.thresholds?.some((threshold) => threshold.verdict === "missed") === true;
  const plan = hasMissed ? readPlan(folder) : null;
  const missed = plan ? missedIntervals(verdict.thresholds ?? [], plan, events, samples).slice(0, MISSED_MAX) : [];
  const logs: Record<string, readonly string[]> = {};
  // Members that joined during the run are not in the history's header.
  const started = events.flatMap((event) => (event.kind === "member-started" ? [event.member] : []));
  for (const member of new Set([...header.members, ...started])) {
    const excerpt = { atNs, missed, hasOutage: outages.length > 0 };
    const lines = await readExcerpt(logOf(folder, member), Date.parse(samples.startedAt), excerpt);
    if (lines.length > 0) logs[member] = lines;
  }
  return {
    run: verdict.run,
    startedAt: samples.startedAt,
    system: samples.environment.target,
    faultline: samples.environment.faultlineVersion,
    headline: verdict.headline,
    ...(verdict.divergence && {
      divergence: {
        summary: [
          divergenceTitle(verdict.divergence),
          ...divergenceLines(await withSnapshots(folder, verdict.divergence, Date.parse(samples.startedAt))),
        ],
        logs: await readStorageLogs(folder, verdict.divergence, Date.parse(samples.startedAt)),
      },
    }),
    ...(crashTexts.length > 0 && { crashes: crashTexts }),
    ...(outages.length > 0 && { outages: outageTexts(outages) }),
    checks: Object.fromEntries(
      verdict.checks.map(({ check, summary, findings }) => [
        check,
        findings.length === 0 ? [summary] : findings.slice(0, FINDINGS_MAX).map(({ text }) => text),
      ]),
    ),
    events: nearest(
      events.filter((event) => !isBookkeeping(event)),
      Number.isFinite(atNs) ? atNs : (missed[0]?.atNs ?? atNs),
      EVENTS_MAX,
    ).map((event) => `${formatTimestamp(event.atNs)}  ${eventText(event)}`),
    operations,
    ...(logged.length > 0 && { logged: loggedTexts(logged) }),
    ...(await readGoroutines(folder, dumpedMembers(events))),
    ...(missed.length > 0 && { missed: missed.map(missedText) }),
    logs: { ...logs, ...(plan && outputOf(withoutStoredValues(plan, readAppRecords(folder, plan)), missed)) },
  };
}

/** `atNs` is the time of the first finding, crash or outage, and infinite if there is none. */
async function readExcerpt(
  file: ConfinedPath | null,
  startedMs: number,
  { atNs, missed, hasOutage }: { atNs: number; missed: readonly MissedInterval[]; hasOutage: boolean },
): Promise<readonly string[]> {
  const windows = [
    ...(Number.isFinite(atNs) ? [{ atNs, has: (lineNs: number) => Math.abs(lineNs - atNs) <= AROUND_NS }] : []),
    ...missed.map((one) => ({ atNs: one.atNs, has: (lineNs: number) => isInInterval(lineNs, one) })),
  ];
  const quoted: LogLine[] = [];
  for (const window of windows) {
    const { lines } = await readMemberLog(file, startedMs, /./, window.has);
    // The excerpts of several thresholds mostly overlap.
    const known = new Set(quoted.map(({ text }) => text));
    quoted.push(...notableLines(lines, window.atNs, LINES_MAX).filter(({ text }) => !known.has(text)));
  }
  // A log's own order is the true one, since not all of its lines are dated equally precisely.
  if (windows.length > 1) quoted.sort((a, b) => a.atNs - b.atNs);
  if (quoted.length > 0) return quoted.map(({ text }) => text);
  const untilNs = hasOutage ? atNs : missed[0]?.atNs;
  if (untilNs === undefined) return [];
  // A member that hangs logs nothing, so its last lines say how far it got.
  const last = beforeDump(await readLastLines(file, startedMs, untilNs)).slice(-LINES_MAX);
  const when = hasOutage ? "near the outage" : "in the threshold's interval";
  return last.length === 0 ? [] : [`No line is dated ${when}. These are the last ones:`, ...last];
}

function isInInterval(lineNs: number, { time, atNs }: MissedInterval): boolean {
  return Math.abs(lineNs - atNs) <= MISSED_REACH_NS && time.touches(lineNs - MISSED_SLACK_NS, lineNs + MISSED_SLACK_NS);
}

function missedText({ threshold, time: { spans }, atNs }: MissedInterval): string {
  const parts = spans.length > 1 ? `, in ${spans.length} parts` : "";
  const [from, to] = [spans[0]?.startNs ?? atNs, spans.at(-1)?.endNs ?? atNs].map(formatTimestamp);
  return `${threshold.text}: the logs are from ${from} to ${to}${parts}, and nearest to ${formatTimestamp(atNs)}`;
}

/** What the instances of an application printed in the interval of the first threshold that it has missed. */
function outputOf(records: readonly AppRecord[], missed: readonly MissedInterval[]): PackEvidence["logs"] {
  const lines = records.filter((record) => "text" in record);
  const excerpts = [...Map.groupBy(lines, ({ instance }) => instance)].flatMap(([instance, own]) => {
    const interval = missed.find(({ threshold }) => splitMetricName(threshold.figure)?.what === own[0]?.app);
    if (interval === undefined) return [];
    const inside = own.filter(({ atNs }) => isInInterval(atNs, interval));
    const texts = notableLines(inside, interval.atNs, LINES_MAX).map(
      ({ atNs, text }) => `${formatTimestamp(atNs)}  ${readableLine(redact(text))}`,
    );
    return texts.length === 0 ? [] : [[instance, texts] as const];
  });
  return Object.fromEntries(excerpts);
}

function beforeDump(lines: readonly string[]): readonly string[] {
  const start = lines.findIndex((line) => line.endsWith(DUMP_START));
  return start < 0 ? lines : lines.slice(0, start);
}

function outageTexts(outages: readonly Evidence[]): readonly string[] {
  const texts = outages.flatMap(({ summary, details = [] }) => [summary, ...details]);
  return texts.slice(0, LINES_MAX);
}

async function readGoroutines(folder: string, members: readonly string[]): Promise<Pick<PackEvidence, "goroutines">> {
  const goroutines = new Map<string, string>();
  for (const member of new Set(members)) {
    const excerpt = await goroutineExcerpt(linesOf(logOf(folder, member)));
    if (excerpt !== null) goroutines.set(member, excerpt);
  }
  return goroutines.size === 0 ? {} : { goroutines: Object.fromEntries(goroutines) };
}

function loggedTexts(events: readonly LoggedFailure[]): readonly string[] {
  const texts = events.slice(0, LOGGED_MAX).map((event) => {
    const lines = [`${formatTimestamp(event.atNs)}  ${eventText(event)}`, ...event.lines];
    // Redact before truncating, because a truncated secret would no longer be recognized.
    return clip(redact(lines).join("\n"), LOGGED_MAX_CHARACTERS);
  });
  const hidden = events.length - texts.length;
  return hidden === 0 ? texts : [...texts, `The run has ${plural(hidden, "more logged failure")}.`];
}

/** The `max` items closest to `atNs`, in their original order; the first ones if `atNs` is infinite. */
function nearest<Item extends { readonly atNs: number }>(
  items: readonly Item[],
  atNs: number,
  max: number,
): readonly Item[] {
  if (atNs === Number.POSITIVE_INFINITY) return items.slice(0, max);
  const distance = (item: Item): number => Math.abs(item.atNs - atNs);
  const kept = new Set([...items].sort((a, b) => distance(a) - distance(b)).slice(0, max));
  return items.filter((item) => kept.has(item));
}

/** Formats an operation: "14.203 s to 14.209 s  client 7 at n1: put k12 = v9: revision 812". */
function operationText(record: OperationRecord): string {
  const { actor, member, startNs, endNs, request, outcome, response } = stepOf(record);
  const result = outcome === "ok" ? response : `${outcome}, ${response}`;
  return `${formatTimestamp(startNs)} to ${formatTimestamp(endNs)}  ${actor} at ${member}: ${request}: ${result}`;
}
