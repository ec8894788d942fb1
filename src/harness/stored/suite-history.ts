/** Reads and appends to the suite history, from which baselines and the trend dashboard are computed. */

import { appendFileSync, closeSync, fstatSync, openSync, readFileSync, readSync } from "node:fs";
import { makeDirectories } from "../../env/node/directories.ts";
import type { SuiteRun } from "../model/suite-run.ts";
import { redact } from "../secrets/known.ts";
import { requireConfined } from "./confined-path.ts";
import { parseAppended } from "./formats/format.ts";
import { SUITE_RUN } from "./formats/suite-run.ts";
import { typedSuiteRun } from "./upgrade/causes.ts";
import { standardSuiteRun } from "./upgrade/spellings.ts";

/** The suite history: one line per suite run, oldest first, next to the folders of the runs. */
export const SUITE_HISTORY_FILE = "history.jsonl";

const NEWLINE = 0x0a;

interface SuiteHistory {
  /** Oldest first. */
  readonly suiteRuns: readonly SuiteRun[];
  /** Line numbers of unreadable lines: torn by a crash, damaged, or in a newer format. They stay in the file. */
  readonly unreadableLines: readonly number[];
}

/**
 * Reads all suite runs in `reportsDir`; none if it has no history yet. Throws system errors, and `RunFileError` if the
 * history is a link.
 */
export function readSuiteHistory(reportsDir: string): SuiteHistory {
  let text: string;
  try {
    text = readFileSync(requireConfined(reportsDir, SUITE_HISTORY_FILE), "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return { suiteRuns: [], unreadableLines: [] };
  }
  const suiteRuns: SuiteRun[] = [];
  const unreadableLines: number[] = [];
  text.split("\n").forEach((line, i) => {
    if (line.trim() === "") return;
    const suiteRun = parseAppended(line, SUITE_RUN);
    if (suiteRun === null) unreadableLines.push(i + 1);
    else suiteRuns.push(standardSuiteRun(typedSuiteRun(suiteRun)));
  });
  return { suiteRuns, unreadableLines };
}

export function skippedLinesText(unreadableLines: readonly number[]): string {
  return `Skipped lines of ${SUITE_HISTORY_FILE} (corrupt, or written by a newer faultline): ${unreadableLines.join(", ")}.`;
}

/**
 * Appends a suite run. A torn last line is terminated first, so that it does not corrupt the new one. Throws as
 * `readSuiteHistory` does.
 */
export function appendSuiteRun(reportsDir: string, suiteRun: SuiteRun): void {
  makeDirectories(reportsDir);
  const file = openSync(requireConfined(reportsDir, SUITE_HISTORY_FILE), "a+");
  try {
    const { size } = fstatSync(file);
    const last = Buffer.alloc(1);
    const isTorn = size > 0 && readSync(file, last, 0, 1, size - 1) === 1 && last[0] !== NEWLINE;
    appendFileSync(file, `${isTorn ? "\n" : ""}${JSON.stringify(redact(suiteRun))}\n`);
  } finally {
    closeSync(file);
  }
}
