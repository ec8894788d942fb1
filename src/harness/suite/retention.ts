/** Limits the disk space of suite runs: compresses members' data, and deletes old folders. */
import { createReadStream, createWriteStream, existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { RUN_FILES } from "../history/run-files.ts";
import { EXIT } from "../model/exit.ts";
import type { Attempt } from "./attempt.ts";
import { readJournals, type SuiteJournal } from "./journal.ts";
import type { Retention } from "./suite.ts";

/** The gzip level. The data is mostly zeros that the WAL preallocated, which the fastest level removes just as well. */
const LEVEL = 1;

/** Compresses each file of a run's member data in place. `gunzip -r data` restores them. */
export async function compressData(folder: string): Promise<void> {
  const data = join(folder, RUN_FILES.data);
  if (!existsSync(data)) return;
  for (const path of filesIn(data)) {
    if (path.endsWith(".gz")) continue;
    await pipeline(createReadStream(path), createGzip({ level: LEVEL }), createWriteStream(`${path}.gz`));
    rmSync(path);
  }
}

/** Deletes the oldest suite runs, and those runs of the remaining ones that exceed the suite's `keep` limits. */
export function pruneSuiteRuns(reportsDir: string, suite: string, keep: Retention): void {
  const journals = readJournals(reportsDir, suite);
  const kept = journals.slice(-keep.suiteRuns);
  for (const { name } of journals.slice(0, -keep.suiteRuns)) remove(join(reportsDir, name));
  const runs = kept.flatMap((journal) => runsIn(reportsDir, journal));
  for (const path of runsToDelete(runs, keep)) remove(path);
}

interface KeptRun {
  readonly path: string;
  readonly bytes: number;
  /** Identifies how the run failed. Null if it passed. */
  readonly kind: string | null;
}

/** The paths of the runs to delete. `runs` is ordered oldest first, and the newest are kept. */
export function runsToDelete(runs: readonly KeptRun[], { failuresPerKind, totalBytes }: Retention): readonly string[] {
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

function runsIn(reportsDir: string, { name, attempts }: SuiteJournal): readonly KeptRun[] {
  return attempts.flatMap((one) => {
    const path = one.folder === null ? null : join(reportsDir, name, one.folder);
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
