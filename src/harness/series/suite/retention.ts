import { createReadStream, createWriteStream, existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { RUN_FILES } from "../../history/run-files.ts";
import { EXIT } from "../../model/exit.ts";
import type { Attempt } from "./attempt.ts";
import { type NightFile, nightFiles } from "./journal.ts";
import type { Keep } from "./suite.ts";

/** Mostly zeros that a log has set aside: the quickest level takes nearly all of them. */
const LEVEL = 1;

/** Packs the members' data of a run, each file where it lies: `gunzip -r data` is the way back. */
export async function packData(folder: string): Promise<void> {
  const data = join(folder, RUN_FILES.data);
  if (!existsSync(data)) return;
  for (const path of filesIn(data)) {
    if (path.endsWith(".gz")) continue;
    await pipeline(createReadStream(path), createGzip({ level: LEVEL }), createWriteStream(`${path}.gz`));
    rmSync(path);
  }
}

/** Removes the oldest nights, and of the others' runs what is more than the suite wants to keep. */
export function tidyNights(reportsDir: string, suite: string, keep: Keep): void {
  const nights = nightFiles(reportsDir, suite);
  const kept = nights.slice(-keep.suiteRuns);
  for (const { night } of nights.slice(0, -keep.suiteRuns)) remove(join(reportsDir, night));
  const runs = kept.flatMap((night) => runsIn(reportsDir, night));
  for (const path of tooMany(runs, keep)) remove(path);
}

export interface KeptRun {
  readonly path: string;
  readonly bytes: number;
  /** What it failed of; null: it did not. */
  readonly kind: string | null;
}

/** Which of the runs, oldest first, have to go: the newest stay. */
export function tooMany(runs: readonly KeptRun[], { failuresPerKind, totalBytes }: Keep): readonly string[] {
  const count = new Map<string, number>();
  let bytes = 0;
  return runs.toReversed().flatMap(({ path, bytes: more, kind }) => {
    const alike = (count.get(kind ?? "") ?? 0) + 1;
    count.set(kind ?? "", alike);
    if (kind !== null && alike > failuresPerKind) return [path];
    bytes += more;
    return bytes > totalBytes ? [path] : [];
  });
}

function runsIn(reportsDir: string, { night, attempts }: NightFile): readonly KeptRun[] {
  return attempts.flatMap((one) => {
    const path = one.folder === null ? null : join(reportsDir, night, one.folder);
    if (path === null || !existsSync(path)) return [];
    const bytes = filesIn(path).reduce((sum, file) => sum + statSync(file).size, 0);
    return [{ path, bytes, kind: kindOf(one) }];
  });
}

function kindOf({ plan, target, broken, exitCode }: Attempt): string | null {
  return exitCode === EXIT.pass ? null : [plan, target, exitCode, ...broken].join(" ");
}

function filesIn(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}

function remove(path: string): void {
  rmSync(path, { recursive: true, force: true });
}
