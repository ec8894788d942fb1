import { closeSync, fstatSync, openSync, readFileSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { makeDirectories } from "../../env/node/directories.ts";
import type { SuiteRun } from "../model/suite-run.ts";

/** One line a night, oldest first, beside the folders of the runs. */
export const NIGHTS_FILE = "history.jsonl";

const NEWLINE = 0x0a;

export interface Nights {
  /** Oldest first. */
  readonly nights: readonly SuiteRun[];
  /** Numbers of the lines that are no night: torn when a machine went down, or of a later format. They stay in the file. */
  readonly unread: readonly number[];
}

/** Every night that `reportsDir` remembers; none where there is no history yet. Throws the system's errors. */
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

/** Adds a night behind the others. A last line that was torn is ended first, so that only itself is lost. Throws the system's errors. */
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
