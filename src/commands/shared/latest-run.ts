/** Chooses the run for a command that was given none. */
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { shellWord } from "../../base/shell-word.ts";
import { isRunning } from "../../harness/host/pid.ts";
import { findOtherRuns } from "../../harness/report/dashboard/other-runs.ts";
import { folderStamp } from "../../harness/run/folder.ts";
import { RUN_FILES } from "../../harness/stored/run-files.ts";
import { readUnfinished } from "../../harness/stored/unfinished.ts";
import { CommandError } from "./exit.ts";
import { printable } from "./printable.ts";

const STAMP = /^\d{8}-\d{6}/;
/** The folder in which `shrink` keeps its trials, which are newer than the run that the user is working on. */
const SHRINK_TRIALS = /-shrink(-\d+)?$/;

/** The runs that a command can work on. */
export interface WantedRun {
  /** Completes "the latest" and "has no". */
  readonly noun: string;
  fits(folder: string): boolean;
  /** What the user can do with a run that does not fit, if no other does. */
  adviceFor?(folder: string): string | null;
}

/** A run that has a verdict, or was killed and can be given one. */
export const FINISHED_RUN: WantedRun = {
  noun: "finished run",
  fits: (folder) => existsSync(join(folder, RUN_FILES.verdict)) || !isRunning(readUnfinished(folder).header.harness),
};

/**
 * Returns the folder of the fitting run that started last, and names it on standard error. Throws `CommandError` if
 * there is none, or with `trust`, which is consent to a folder that the user knows. Throws `RunFileError` rather than
 * pass over a damaged run.
 */
export function latestRun({ noun, fits, adviceFor }: WantedRun, trust = false, reportsDir = "reports"): string {
  const now = folderStamp(new Date());
  // A received folder with another kind of name, or dated ahead, would otherwise outrank every new run.
  const hasStarted = (run: string): boolean => {
    const [stamp] = STAMP.exec(basename(run)) ?? [];
    return stamp !== undefined && stamp <= now;
  };
  const { runs } = findOtherRuns(reportsDir, new Set());
  const folders = runs
    .filter((run) => hasStarted(run) && !SHRINK_TRIALS.test(dirname(run)))
    .map((run) => join(reportsDir, run));
  const folder = folders.find(fits);
  if (folder === undefined) {
    const [advice] = folders.flatMap((other) => adviceFor?.(other) ?? []);
    throw new CommandError(`${reportsDir}/ has no ${noun}; name the folder of a run${advice ? `\n${advice}` : ""}`);
  }
  if (trust) throw new CommandError(`with --trust, name the run's folder; the latest ${noun} is ${shellWord(folder)}`);
  console.error(printable(`using the latest ${noun}: ${folder}`));
  return folder;
}
