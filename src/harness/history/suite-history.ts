/** Reads and appends to the suite history, from which baselines and the trend dashboard are computed. */
import { closeSync, fstatSync, openSync, readFileSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { makeDirectories } from "../../env/node/directories.ts";
import type { SuiteRun } from "../model/suite-run.ts";

/** The suite history: one line per suite run, oldest first, next to the folders of the runs. */
export const NIGHTS_FILE = "history.jsonl";

const NEWLINE = 0x0a;

export interface Nights {
  /** Oldest first. */
  readonly nights: readonly SuiteRun[];
  /** Line numbers of unreadable lines: torn by a crash, or in a newer format. They stay in the file. */
  readonly unread: readonly number[];
}

/** Reads all suite runs in `reportsDir`; none if it has no history yet. Throws system errors. */
export function readNights(reportsDir: string): Nights {
  let text: string;
  try {
    text = readFileSync(join(reportsDir, NIGHTS_FILE), "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return { nights: [], unread: [] };
  }
  const nights: SuiteRun[] = [];
  const unread: number[] = [];
  text.split("\n").forEach((line, i) => {
    if (line.trim() === "") return;
    const night = parse(line);
    if (night === null) unread.push(i + 1);
    else nights.push(night);
  });
  return { nights, unread };
}

/**
 * Appends a suite run. A torn last line is terminated first, so that it does not corrupt the new one. Throws system
 * errors.
 */
export function appendNight(reportsDir: string, night: SuiteRun): void {
  makeDirectories(reportsDir);
  const file = openSync(join(reportsDir, NIGHTS_FILE), "a+");
  try {
    const { size } = fstatSync(file);
    const last = Buffer.alloc(1);
    const isTorn = size > 0 && readSync(file, last, 0, 1, size - 1) === 1 && last[0] !== NEWLINE;
    writeSync(file, `${isTorn ? "\n" : ""}${JSON.stringify(night)}\n`);
  } finally {
    closeSync(file);
  }
}

function parse(line: string): SuiteRun | null {
  try {
    const value = JSON.parse(line) as Partial<SuiteRun> | null;
    return value?.format === 1 && Array.isArray(value.runs) ? (value as SuiteRun) : null;
  } catch {
    return null;
  }
}
