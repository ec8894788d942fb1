/**
 * A failed run of the shrunk plan, which is what a pack should show. It is kept inside the original run's folder, so
 * that it moves with that folder, and no stored path has to lead out of it.
 */

import { cpSync, renameSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { parseDocument } from "yaml";
import { isSystemError } from "../../model/exit.ts";
import { findConfined } from "../../stored/confined-path.ts";
import { RUN_FILES, readShrunkPlanText } from "../../stored/run-files.ts";

/** No pack is made from these. */
const NOT_COPIED: readonly string[] = [RUN_FILES.data, RUN_FILES.profiles, RUN_FILES.report, RUN_FILES.pack];

export interface ShrunkRun {
  readonly folder: string;
  /** The comment of the shrunk plan below its title: the failure rates that the search has measured. */
  readonly rates: readonly string[];
}

/**
 * Copies the run in `from` into the folder `original`, in place of an earlier one. A system error is only logged, so
 * that it cannot cost the result of a search or a hunt.
 */
export function keepShrunkRun(original: string, from: string, log: (text: string) => void): void {
  const kept = join(original, RUN_FILES.shrunkRun);
  const partial = `${kept}.tmp`;
  try {
    // The earlier run goes first, because it must never be packed with the new plan's failure rates.
    for (const path of [kept, partial]) rmSync(path, { recursive: true, force: true });
    try {
      cpSync(from, partial, { recursive: true, filter: (path) => !NOT_COPIED.includes(relative(from, path)) });
      renameSync(partial, kept);
    } finally {
      rmSync(partial, { recursive: true, force: true });
    }
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log(`cannot write ${kept}, so the pack has the original plan: ${error.message}`);
  }
}

/** Null if the run was not shrunk, or by a release up to 0.5.0. */
export function readShrunkRun(original: string): ShrunkRun | null {
  const folder = findConfined(original, RUN_FILES.shrunkRun, "folder");
  if (folder === null || findConfined(folder, RUN_FILES.verdict, "file") === null) return null;
  const comment = parseDocument(readShrunkPlanText(original) ?? "").commentBefore ?? "";
  const [_title, ...rates] = comment.split("\n");
  return { folder, rates: rates.map((line) => line.trim()) };
}
