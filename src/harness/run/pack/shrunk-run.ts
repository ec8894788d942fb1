/**
 * A failed run of the shrunk plan, which is what a pack should show. It is kept inside the original run's folder, so
 * that it moves with that folder, and no stored path has to lead out of it.
 */

import { cpSync, renameSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { parseDocument } from "yaml";
import { findConfined } from "../../stored/confined-path.ts";
import { RUN_FILES, readShrunkPlanText } from "../../stored/run-files.ts";

/** No pack is made from these. */
const NOT_COPIED: readonly string[] = [RUN_FILES.data, RUN_FILES.profiles, RUN_FILES.report, RUN_FILES.pack];

export interface ShrunkRun {
  readonly folder: string;
  /** The comment of the shrunk plan below its title: the failure rates that the search has measured. */
  readonly rates: readonly string[];
}

/** Copies the run in `from` into the folder `original`, in place of an earlier one. Throws system errors. */
export function keepShrunkRun(original: string, from: string): void {
  const kept = join(original, RUN_FILES.shrunkRun);
  const partial = `${kept}.tmp`;
  rmSync(partial, { recursive: true, force: true });
  cpSync(from, partial, { recursive: true, filter: (path) => !NOT_COPIED.includes(relative(from, path)) });
  rmSync(kept, { recursive: true, force: true });
  renameSync(partial, kept);
}

/** Null if the run was not shrunk, or by a release up to 0.5.0. */
export function readShrunkRun(original: string): ShrunkRun | null {
  const folder = findConfined(original, RUN_FILES.shrunkRun, "folder");
  if (folder === null || findConfined(folder, RUN_FILES.verdict, "file") === null) return null;
  const comment = parseDocument(readShrunkPlanText(original) ?? "").commentBefore ?? "";
  const [_title, ...rates] = comment.split("\n");
  return { folder, rates: rates.map((line) => line.trim()) };
}
