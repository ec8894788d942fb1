/** Reads and appends to the suite history, from which baselines and the trend dashboard are computed. */

import { appendFileSync, closeSync, fstatSync, mkdirSync, openSync } from "node:fs";
import { z } from "zod";
import { bytesAt, linesFromEnd } from "../../env/node/lines-from-end.ts";
import { HEAP_BYTES } from "../history/limits.ts";
import { formatCount } from "../model/format.ts";
import type { SuiteRun } from "../model/suite-run.ts";
import { redact } from "../secrets/known.ts";
import { Abridger, abridgedBytes } from "./abridged-run.ts";
import { requireConfined } from "./confined-path.ts";
import { parseAppended } from "./formats/format.ts";
import { SUITE_RUN } from "./formats/suite-run.ts";
import { typedSuiteRun } from "./upgrade/causes.ts";
import { standardSuiteRun } from "./upgrade/spellings.ts";

/** The suite history: one line per suite run, oldest first, next to the folders of the runs. */
export const SUITE_HISTORY_FILE = "history.jsonl";

/** The latest suite runs that are kept whole, and shown: over two years of `suite nightly`. Older ones are abridged. */
export const WHOLE_MAX: Readonly<Record<"runs" | "bytes", number>> = { runs: 800, bytes: 50 * 2 ** 20 };
/** Only this much of the end of a history is read, which bounds the time: over 25 years of `suite nightly`. */
const READ_MAX = { bytes: 512 * 2 ** 20, lines: 1_000_000 } as const;
/** The reading also ends before it fills a small heap. V8 keeps up to 96 MiB of the heap's limit for new objects. */
const HEAP_MAX_BYTES = 0.8 * Math.max(HEAP_BYTES - 96 * 2 ** 20, HEAP_BYTES / 3);
/** The heap for each byte of a whole suite run's line, as measured: 1.4 for the run, and the rest for the dashboard. */
const HEAP_PER_BYTE = 3;
const LINE_MAX_BYTES = 64 << 20;
const COMPILED_FROM_LINES = 50;
const LISTED_LINES_MAX = 1000;
/** A file that still has these last bytes of the previous read has only been appended to. */
const END_BYTES = 4096;
const NEWLINE = 0x0a;

export interface SuiteHistory {
  /** Oldest first. */
  readonly suiteRuns: readonly SuiteRun[];
  /** The number of the oldest `suiteRuns` that are beyond `WHOLE_MAX`, and may be abridged. Absent if it is 0. */
  readonly abridgedRuns?: number;
  /** Line numbers of unreadable lines: torn by a crash, damaged, or in a newer format. They stay in the file. */
  readonly unreadableLines: readonly number[];
  /** The number of the oldest lines that are beyond `READ_MAX` or `HEAP_MAX_BYTES`. Absent if there are none. */
  readonly ignoredLines?: number;
  /** Set if a larger heap would have held more of the ignored lines. */
  readonly isCutByHeap?: true;
}

/** What has been read of a file. */
interface Reading {
  readonly history: SuiteHistory;
  /** The lengths of the lines of the suite runs within `WHOLE_MAX`, newest first. */
  readonly wholeLengths: readonly number[];
  readonly size: number;
  readonly newlines: number;
  readonly end: Buffer;
}

const NOTHING_READ: Reading = {
  history: { suiteRuns: [], unreadableLines: [] },
  wholeLengths: [],
  size: 0,
  newlines: 0,
  end: Buffer.alloc(0),
};

/**
 * Reads the suite runs in `reportsDir`; none if it has no history yet. Throws system errors, and `RunFileError` if the
 * history is a link.
 */
export function readSuiteHistory(reportsDir: string): SuiteHistory {
  return readOn(reportsDir, NOTHING_READ).history;
}

export type SuiteHistoryReader = typeof readSuiteHistory;

type Adapt = (stored: SuiteRun) => SuiteRun;

/**
 * A `readSuiteHistory` for the steps of one command. It reads only what has been appended since its last call for the
 * same folder, whether by this process or by another suite. Each suite run passes through `adapt` as it is read, so
 * that the heap never has two forms of a long history.
 */
export function incrementalReader(adapt?: Adapt): SuiteHistoryReader {
  const readings = new Map<string, Reading>();
  return (reportsDir) => {
    const reading = readOn(reportsDir, readings.get(reportsDir) ?? NOTHING_READ, adapt);
    readings.set(reportsDir, reading);
    return reading.history;
  };
}

/** The last suite run with this id, for which no other line is parsed. The history must exist. */
export function findSuiteRun(reportsDir: string, night: string): SuiteRun | undefined {
  const file = openSync(requireConfined(reportsDir, SUITE_HISTORY_FILE), "r");
  try {
    for (const { bytes } of linesFromEnd(file, 0, fstatSync(file).size, LINE_MAX_BYTES)) {
      const suiteRun = bytes?.includes(JSON.stringify(night)) ? suiteRunIn(bytes.toString(), SUITE_RUN) : null;
      if (suiteRun?.night === night) return suiteRun;
    }
    return undefined;
  } finally {
    closeSync(file);
  }
}

/** Null if the line is unreadable. */
function suiteRunIn(line: string, format: z.ZodType<SuiteRun>): SuiteRun | null {
  const stored = parseAppended(line, format);
  return stored && standardSuiteRun(typedSuiteRun(stored));
}

function readOn(reportsDir: string, earlier: Reading, adapt: Adapt = (stored) => stored): Reading {
  let file: number;
  try {
    file = openSync(requireConfined(reportsDir, SUITE_HISTORY_FILE), "r");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return NOTHING_READ;
  }
  try {
    const { size } = fstatSync(file);
    // Another process may have been in the middle of a line.
    const hasLineGrown = isWithinLine(earlier.end) && isWithinLine(bytesAt(file, earlier.size, earlier.size + 1));
    const isValid = !hasLineGrown && endOf(file, earlier.size).equals(earlier.end);
    return withLinesUpTo(size, file, isValid ? earlier : NOTHING_READ, adapt);
  } finally {
    closeSync(file);
  }
}

/** Reads backwards, because the later suite runs decide how much of one is kept. */
function withLinesUpTo(size: number, file: number, earlier: Reading, adapt: Adapt): Reading {
  const abridger = new Abridger();
  const newestFirst: SuiteRun[] = [];
  const unreadableFromEnd: number[] = [];
  const whole = new WholeRuns();
  let { ignoredLines = 0, isCutByHeap } = earlier.history;
  let [lines, heapBytes] = [0, 0];
  for (const { bytes, start } of linesFromEnd(file, earlier.size, size, LINE_MAX_BYTES)) {
    const fromEnd = lines++;
    const isBeyondLimits = size - start > READ_MAX.bytes || lines > READ_MAX.lines;
    if (isBeyondLimits || heapBytes > HEAP_MAX_BYTES) {
      if (!isBeyondLimits) isCutByHeap = true;
      ignoredLines++;
      continue;
    }
    const line = bytes?.toString() ?? "";
    if (bytes !== null && line.trim() === "") continue;
    const stored = suiteRunIn(line, formatAt(lines));
    if (stored === null) {
      unreadableFromEnd.push(fromEnd);
      continue;
    }
    const suiteRun = adapt(stored);
    const isWhole = whole.admit(line.length);
    newestFirst.push(isWhole ? suiteRun : abridger.abridge(suiteRun));
    heapBytes += isWhole ? HEAP_PER_BYTE * line.length : abridgedBytes(suiteRun);
  }
  const lastLine = earlier.newlines + lines;
  for (const length of earlier.wholeLengths) whole.admit(length);
  const { unreadableLines } = earlier.history;
  const suiteRuns = earlier.history.suiteRuns.concat(newestFirst.reverse());
  const abridgedRuns = suiteRuns.length - whole.lengths.length;
  const history = {
    suiteRuns,
    ...(abridgedRuns > 0 && { abridgedRuns }),
    unreadableLines: unreadableLines.concat(unreadableFromEnd.reverse().map((fromEnd) => lastLine - fromEnd)),
    ...(ignoredLines > 0 && { ignoredLines }),
    ...(isCutByHeap && { isCutByHeap }),
  };
  return { history, wholeLengths: whole.lengths, size, newlines: lastLine - 1, end: endOf(file, size) };
}

/** Selects the suite runs within `WHOLE_MAX`, which are offered newest first. The newest is whole at any size. */
class WholeRuns {
  readonly lengths: number[] = [];
  #offeredBytes = 0;

  admit(lineLength: number): boolean {
    this.#offeredBytes += lineLength;
    const { length } = this.lengths;
    const isWhole = length === 0 || (length < WHOLE_MAX.runs && this.#offeredBytes <= WHOLE_MAX.bytes);
    if (isWhole) this.lengths.push(lineLength);
    return isWhole;
  }
}

let compiledFormat: z.ZodType<SuiteRun> | undefined;

/** The compiled format is several times faster, but compiling it pays off only for a long history. */
function formatAt(lines: number): z.ZodType<SuiteRun> {
  if (lines < COMPILED_FROM_LINES) return SUITE_RUN;
  compiledFormat ??= z.compile(SUITE_RUN);
  return compiledFormat;
}

function endOf(file: number, size: number): Buffer {
  return bytesAt(file, Math.max(0, size - END_BYTES), size);
}

function isWithinLine(bytes: Buffer): boolean {
  return bytes.length > 0 && bytes.at(-1) !== NEWLINE;
}

/** A sentence for each kind of line that the history lacks. */
export function omissionTexts(history: SuiteHistory): readonly string[] {
  const { unreadableLines, ignoredLines } = history;
  return [
    ...(unreadableLines.length === 0 ? [] : [skippedLinesText(unreadableLines)]),
    ...(ignoredLines === undefined ? [] : [ignoredLinesText(history)]),
  ];
}

/** For a history that has `ignoredLines`. */
export function ignoredLinesText({ ignoredLines, isCutByHeap }: SuiteHistory): string {
  const limits = `${READ_MAX.bytes / 2 ** 20} MiB and ${formatCount(READ_MAX.lines)} lines`;
  const reason = isCutByHeap ? "no more of it fits into Node's heap" : `at most its last ${limits} are read`;
  return `Ignored ${SUITE_HISTORY_FILE} up to line ${ignoredLines}, because ${reason}.`;
}

export function skippedLinesText(unreadableLines: readonly number[]): string {
  const listed = unreadableLines.slice(-LISTED_LINES_MAX);
  const others = unreadableLines.length - listed.length;
  const more = others === 0 ? "" : `, and ${formatCount(others)} before them`;
  return `Skipped lines of ${SUITE_HISTORY_FILE} (corrupt, or written by a newer faultline): ${listed.join(", ")}${more}.`;
}

/**
 * Appends a suite run. A torn last line is terminated first, so that it does not corrupt the new one. Throws as
 * `readSuiteHistory` does.
 */
export function appendSuiteRun(reportsDir: string, suiteRun: SuiteRun): void {
  mkdirSync(reportsDir, { recursive: true });
  const file = openSync(requireConfined(reportsDir, SUITE_HISTORY_FILE), "a+");
  try {
    const { size } = fstatSync(file);
    const isTorn = isWithinLine(endOf(file, size));
    appendFileSync(file, `${isTorn ? "\n" : ""}${JSON.stringify(redact(suiteRun))}\n`);
  } finally {
    closeSync(file);
  }
}
