import { join } from "node:path";
import { openHistory } from "../history/reader.ts";
import { historyOf, RUN_FILES, readEvents, readSamples, readVerdict } from "../history/run-files.ts";
import type { OperationRecord } from "../model/history.ts";
import { eventText } from "./event-text.ts";
import { readMemberLog } from "./member-log.ts";

/** What somebody who did not see a run needs to know of it, in lines; the plan comes beside it. */
export interface Evidence {
  readonly run: string;
  readonly startedAt: string;
  /** What was tested, by its own word. */
  readonly system: string;
  readonly faultline: string;
  readonly headline: string;
  /** What each check found; of those that found nothing wrong one sentence. */
  readonly checks: Readonly<Record<string, readonly string[]>>;
  readonly events: readonly string[];
  /** Those that the findings are about, as they were called. */
  readonly operations: readonly string[];
  /** Of each member, around the first finding or crash. */
  readonly logs: Readonly<Record<string, readonly string[]>>;
}

const FINDINGS_MAX = 5;
const EVENTS_MAX = 60;
const OPERATIONS_MAX = 60;
const LINES_MAX = 20;
/** Before and after that. */
const AROUND_NS = 3e9;

/** Of a run's folder. Throws the readers' and the system's errors. */
export async function readEvidence(folder: string): Promise<Evidence> {
  const verdict = readVerdict(folder);
  const samples = readSamples(folder);
  const findings = verdict.checks.flatMap((check) => check.findings.slice(0, FINDINGS_MAX));
  const meant = new Set(findings.flatMap(({ operations }) => operations));
  const { header, records } = await openHistory(historyOf(folder));
  const operations: string[] = [];
  for await (const record of records)
    if (record.type === "operation" && meant.has(record.id) && operations.length < OPERATIONS_MAX)
      operations.push(operationText(record));
  const events = readEvents(folder);
  const crashes = events.filter((event) => event.kind === "member-exited" && event.crashed);
  const atNs = Math.min(...[...findings, ...crashes].map((one) => one.atNs ?? Number.POSITIVE_INFINITY));
  const logs: Record<string, readonly string[]> = {};
  // Spares are not in the history's header.
  const started = events.flatMap((event) => (event.kind === "member-started" ? [event.member] : []));
  for (const member of new Set([...header.members, ...started])) {
    const file = join(folder, RUN_FILES.logs, `${member}.log`);
    const isNear = (lineNs: number): boolean => Math.abs(lineNs - atNs) <= AROUND_NS;
    const { lines } = await readMemberLog(file, Date.parse(samples.startedAt), /./, isNear);
    if (lines.length > 0) logs[member] = nearest(lines, atNs, LINES_MAX).map(({ text }) => text);
  }
  return {
    run: verdict.run,
    startedAt: samples.startedAt,
    system: samples.environment.target,
    faultline: samples.environment.faultlineVersion,
    headline: verdict.headline,
    checks: Object.fromEntries(
      verdict.checks.map(({ check, summary, findings }) => [
        check,
        findings.length === 0 ? [summary] : findings.slice(0, FINDINGS_MAX).map(({ text }) => text),
      ]),
    ),
    events: nearest(events, atNs, EVENTS_MAX).map((event) => `${seconds(event.atNs)}  ${eventText(event)}`),
    operations,
    logs,
  };
}

/** Those that happened next to a moment, before and after it, in their order; the first ones where there is no such moment. */
function nearest<Item extends { readonly atNs: number }>(
  items: readonly Item[],
  atNs: number,
  most: number,
): readonly Item[] {
  if (atNs === Number.POSITIVE_INFINITY) return items.slice(0, most);
  const far = ({ atNs: itsNs }: Item): number => Math.abs(itsNs - atNs);
  const kept = new Set([...items].sort((a, b) => far(a) - far(b)).slice(0, most));
  return items.filter((item) => kept.has(item));
}

/** "14.203 s to 14.209 s  client 7 at n1: put k12 = v9: rev 812". */
function operationText({ client, member, request, startNs, endNs, outcome }: OperationRecord): string {
  const value = request.kind === "put" ? ` = ${request.value}` : "";
  const mode = request.kind === "get" && request.serializable ? " (serializable)" : "";
  const asked = `${request.kind} ${request.key}${value}${mode}`;
  return `${seconds(startNs)} to ${seconds(endNs)}  client ${client} at ${member}: ${asked}: ${outcomeText(outcome)}`;
}

function outcomeText(outcome: OperationRecord["outcome"]): string {
  if (outcome.kind !== "ok") return `${outcome.kind}, ${outcome.reason}`;
  const { response } = outcome;
  if (response.kind !== "get") return `rev ${response.revision}`;
  const { kv } = response;
  return `${kv === null ? "nothing" : `${kv.value} of rev ${kv.modRevision}`}, at rev ${response.revision}`;
}

function seconds(ns: number): string {
  return `${(ns / 1e9).toFixed(3)} s`;
}
