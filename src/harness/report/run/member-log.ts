/** Reads selected, timestamped lines from a member's log. */

import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { redact } from "../../secrets/known.ts";
import type { ConfinedPath } from "../../stored/confined-path.ts";
import { LOG_READ_MAX_BYTES } from "../../stored/quoted-secrets.ts";

const LINES_MAX = 20_000;
const LINE_MAX_CHARACTERS = 400;
const LAST_ENTRIES = 4;
const ENTRY_LINES_MAX = 40;
const CONTROL = /\p{Cc}/gu;

export const DEBUG_LINE: RegExp = /^\{"level":"debug"|^\S+ \S+ D \| /;

export interface LogLine {
  /** Time since the start of the run. Derived from the wall clock, so it may be slightly off. */
  readonly atNs: number;
  /** The line, truncated if long, with control characters replaced. */
  readonly text: string;
}

export interface MemberLog {
  /** The member's id in hex; null if the log does not contain it. */
  readonly id: string | null;
  readonly lines: readonly LogLine[];
}

/**
 * Reads the timestamped lines that match `pattern` and whose time satisfies `isNear`. `startedMs` is the wall-clock
 * time at the start of the run. A missing log has no lines.
 */
export async function readMemberLog(
  file: ConfinedPath | null,
  startedMs: number,
  pattern: RegExp,
  isNear: (atNs: number) => boolean = () => true,
): Promise<MemberLog> {
  let id: string | null = null;
  const lines: LogLine[] = [];
  for await (const line of linesOf(file)) {
    id ??= memberIdOf(line);
    if (lines.length >= LINES_MAX || !pattern.test(line)) continue;
    const atNs = runTimeOf(line, startedMs);
    if (atNs !== null && isNear(atNs)) lines.push({ atNs, text: printable(line) });
  }
  return { id, lines };
}

/** Every timestamped line, unshortened so that `readableLine` can parse it. A missing log has no lines. */
export async function* timedLines(file: ConfinedPath | null, startedMs: number): AsyncGenerator<LogLine> {
  for await (const text of linesOf(file)) {
    const atNs = runTimeOf(text, startedMs);
    if (atNs !== null) yield { atNs, text };
  }
}

/**
 * The last entries of a log up to `untilNs`. An entry is a timestamped line with the first lines that follow it, such
 * as a panic and its innermost frames. Of a log without timestamps, it returns the end.
 */
export async function readLastLines(
  file: ConfinedPath | null,
  startedMs: number,
  untilNs: number,
): Promise<readonly string[]> {
  let entries: string[][] = [];
  let untimed: string[] = [];
  for await (const line of linesOf(file)) {
    if (line.trim() === "") continue;
    const atNs = runTimeOf(line, startedMs);
    if (atNs !== null && atNs > untilNs) break;
    const entry = entries.at(-1);
    if (atNs !== null) entries = [...entries, [line]].slice(-LAST_ENTRIES);
    else if (entry === undefined) untimed = [...untimed, line].slice(-ENTRY_LINES_MAX);
    else if (entry.length < ENTRY_LINES_MAX) entry.push(line);
  }
  // A secret that was cut could no longer be redacted.
  return (entries.length === 0 ? untimed : entries.flat()).map((line) =>
    readableLine(redact(line).replaceAll("\t", "  ")),
  );
}

/** The lines of a log, as far as the run has searched it for secrets. A missing log has none. */
export async function* linesOf(file: ConfinedPath | null): AsyncGenerator<string> {
  if (file === null) return;
  const stream = createReadStream(file, { end: LOG_READ_MAX_BYTES });
  try {
    yield* createInterface({ input: stream, crlfDelay: Number.POSITIVE_INFINITY });
  } finally {
    stream.destroy();
  }
}

/** A JSON line as its level, message and other fields: "warn lost connection to peer address=...". */
export function readableLine(line: string): string {
  try {
    const { level, msg, ts: _ts, time: _time, caller: _caller, "local-member-id": _id, ...rest } = JSON.parse(line);
    if (typeof msg !== "string") return printable(line);
    const fields = Object.entries(rest).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
    return printable([...(typeof level === "string" ? [level] : []), msg, ...fields].join("  "));
  } catch {
    return printable(line);
  }
}

function runTimeOf(line: string, startedMs: number): number | null {
  const wallMs = timeOf(line);
  return wallMs === null ? null : Math.round((wallMs - startedMs) * 1e6);
}

/** Extracts the logging member's id from a line, in the format of either of Go etcd's loggers. */
function memberIdOf(line: string): string | null {
  return (
    /"local-member-id":"([0-9a-f]+)"|starting member ([0-9a-f]+) in cluster/.exec(line)?.slice(1).find(Boolean) ?? null
  );
}

/**
 * A line's time in Unix milliseconds. Understands zap's and pino's JSON, and etcd 3.4's two text formats, which use
 * local time.
 */
function timeOf(line: string): number | null {
  const iso = /^\{.*?"ts":"([^"]+)"/.exec(line)?.[1];
  const epoch = /^\{.*?"time":(\d{13})\b/.exec(line)?.[1];
  const plain = /^(?:raft)?(\d{4})[-/](\d\d)[-/](\d\d) (\d\d:\d\d:\d\d(?:\.\d+)?)/.exec(line);
  const text = iso ?? (plain === null ? null : `${plain[1]}-${plain[2]}-${plain[3]}T${plain[4]}`);
  const ms = epoch !== undefined ? Number(epoch) : text === null ? Number.NaN : Date.parse(text);
  return Number.isFinite(ms) ? ms : null;
}

function printable(line: string): string {
  // A secret that was cut could no longer be redacted.
  const text = (line.length > LINE_MAX_CHARACTERS ? redact(line) : line).replace(CONTROL, "\u{fffd}");
  return text.length > LINE_MAX_CHARACTERS ? `${text.slice(0, LINE_MAX_CHARACTERS)}...` : text;
}
