/** Limits the disk space of suite runs: compresses members' data, and deletes what exceeds the `keep` limits. */
import { createReadStream, createWriteStream, rmSync, statSync } from "node:fs";
import { basename, relative } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { leftAlone } from "../../host/owner.ts";
import { EXIT } from "../../model/exit.ts";
import { failureKey } from "../../model/failure.ts";
import { formatBytes } from "../../model/format.ts";
import type { Retention, SuiteRun } from "../../model/suite-run.ts";
import {
  allocatedBytes,
  type ConfinedPath,
  filesIn,
  findConfined,
  removeConfined,
  requireConfined,
} from "../../stored/confined-path.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import type { SuiteHistoryReader } from "../../stored/suite-history.ts";
import type { Attempt } from "../attempt.ts";
import { firstRuns } from "./first-runs.ts";
import { readJournals, type SuiteJournal } from "./journal.ts";
import { MERGED } from "./journal-format.ts";

/** The gzip level. The data is mostly zeros that the WAL preallocated, which the fastest level removes just as well. */
const LEVEL = 1;
/**
 * How long the journal of an `unknown` owner must be unchanged before its files count towards the limits. The owner may
 * only be suspended, or be of a release up to 4da1c54c, which has no heartbeat.
 */
const ABANDONED_MS = 7 * 24 * 3_600_000;
/** The large parts of a failed run, without which its report can still be read. The most useful is first. */
const BULK: readonly string[] = [
  RUN_FILES.history,
  RUN_FILES.epochs,
  RUN_FILES.logs,
  RUN_FILES.profiles,
  RUN_FILES.data,
];

/**
 * Compresses each file of a run's member data in place, and keeps its mode. `gunzip -r data` restores them. Rejects
 * with system errors, and then leaves the file that it was compressing as it was.
 */
export async function compressData(folder: string): Promise<void> {
  const data = findConfined(folder, RUN_FILES.data, "folder");
  if (data === null) return;
  for (const path of filesIn(data)) {
    if (path.endsWith(".gz")) continue;
    const compressed = `${path}.gz`;
    rmSync(compressed, { force: true });
    const mode = statSync(path).mode & 0o777;
    try {
      await pipeline(createReadStream(path), createGzip({ level: LEVEL }), createWriteStream(compressed, { mode }));
    } catch (error) {
      rmSync(compressed, { force: true });
      throw error;
    }
    rmSync(path);
  }
}

export interface ReportsFolder {
  readonly reportsDir: string;
  readonly readHistory: SuiteHistoryReader;
  /** Receives a line for each deletion. */
  readonly log: (text: string) => void;
}

/**
 * Deletes what exceeds the `keep` limits of the current suite run, if it has any, from the folders that have a journal
 * of its suite. A suite run that was merged up to 0.10.0 has none, and is never deleted. Returns whether it deleted
 * anything. Throws system errors.
 */
export function pruneSuiteRuns(
  { suite, night, keep }: Pick<SuiteRun, "suite" | "night" | "keep">,
  { reportsDir, readHistory, log }: ReportsFolder,
): boolean {
  if (keep === undefined) return false;
  const all = readJournals(reportsDir, suite);
  const doubtful = all.filter(mayRunElsewhere).map(({ folder }) => folder);
  for (const line of leftAlone("the suite run", doubtful)) log(line);
  const history = readHistory(reportsDir).suiteRuns.filter((one) => one.suite === suite);
  const halfCopied = all.filter((journal) => !mayRunElsewhere(journal) && isKilledMerge(journal, history));
  for (const { folder } of halfCopied) {
    removeConfined(folder);
    log(`deleted ${folder}, which a killed merge had left incomplete`);
  }
  const journals = all.filter((journal) => !mayRunElsewhere(journal) && !halfCopied.includes(journal));
  const runs = journals.flatMap(runsIn);
  const first = firstRuns(runs, history, keep.suiteRuns);
  // The current or a running suite run need not be the newest: another job may have started and ended since.
  const old = journals.slice(0, -keep.suiteRuns).filter(({ name, owner }) => name !== night && owner !== "running");
  const expired = old.filter(({ folder, attempts }) => !attempts.some((attempt) => wasShrunk(folder, attempt)));
  const ofExpired = expired.flatMap((journal): readonly ConfinedPath[] => {
    const own = runs.filter((run) => run.journal === journal);
    return own.some((run) => first.has(run))
      ? own.filter((run) => !first.has(run)).map(({ path }) => path)
      : [journal.folder];
  });
  const kept = runs.filter((run) => first.has(run) || !expired.includes(run.journal));
  const deletions = [
    ...ofExpired.map((path) => ({ path, bytes: allocatedBytes(filesIn(path)), limit: "suiteRuns" })),
    ...deletionsOf(
      kept.map((run) => ({ ...measured(run), isFirst: first.has(run) })),
      keep,
    ),
  ];
  for (const { path, bytes, limit } of deletions) {
    removeConfined(path);
    log(`deleted ${path} (${formatBytes(bytes)}) to stay within keep.${limit}`);
  }
  return halfCopied.length + deletions.length > 0;
}

/** A full disk can keep a finished `merge` from releasing its folder, so a folder that the history names is whole. */
function isKilledMerge({ name, header, owner, isReleased }: SuiteJournal, history: readonly SuiteRun[]): boolean {
  return header.asks === MERGED && !isReleased && owner !== "running" && !history.some(({ night }) => night === name);
}

/** A suite shrinks only the runs inside a hunt's folder, so this plan is the result of the user's own search. */
function wasShrunk(suiteRun: ConfinedPath, { folder }: Attempt): boolean {
  return folder !== null && findConfined(suiteRun, `${folder}/${RUN_FILES.shrunkPlan}`, "file") !== null;
}

function mayRunElsewhere({ owner, modifiedMs }: SuiteJournal): boolean {
  return owner === "unknown" && Date.now() - modifiedMs < ABANDONED_MS;
}

/** A file or folder, and the space that is allocated to it. */
interface Sized {
  readonly path: ConfinedPath;
  readonly bytes: number;
}

interface KeptRun extends Sized {
  /** Identifies how the run failed. Null if it passed. */
  readonly kind: string | null;
  /** Set for the first run of a lasting failure, to which only `total` applies. */
  readonly isFirst?: boolean;
  /** The parts that `BULK` names, which `bytes` includes. A hunt's folder has them for each of its runs. */
  readonly bulk: readonly (Sized & { readonly name: string })[];
}

interface Deletion extends Sized {
  /** The key of `keep` that requires it. */
  readonly limit: "failuresPerKind" | "total";
}

/**
 * What to delete of `runs`, which are ordered oldest first. The space goes to the reports of failures, then to their
 * bulk, then to passes, newest first in each group. What does not fit takes no space, so it displaces nothing.
 */
export function deletionsOf(runs: readonly KeptRun[], { failuresPerKind, totalBytes }: Retention): readonly Deletion[] {
  const deletions: Deletion[] = [];
  let freeBytes = totalBytes;
  const admit = ({ path, bytes }: Sized, neededBytes = bytes): boolean => {
    const fits = neededBytes <= freeBytes;
    if (fits) freeBytes -= neededBytes;
    else deletions.push({ path, bytes, limit: "total" });
    return fits;
  };
  const newestFirst = runs.toReversed();
  const failures: KeptRun[] = [];
  for (const run of newestFirst.filter(({ kind }) => kind !== null)) {
    const alike = failures.filter(({ kind, isFirst }) => kind === run.kind && !isFirst).length;
    const reportBytes = run.bulk.reduce((rest, { bytes }) => rest - bytes, run.bytes);
    if (alike >= failuresPerKind && !run.isFirst)
      deletions.push({ path: run.path, bytes: run.bytes, limit: "failuresPerKind" });
    else if (admit(run, reportBytes)) failures.push(run);
  }
  const bulk = failures.flatMap((run) => run.bulk).sort((a, b) => BULK.indexOf(a.name) - BULK.indexOf(b.name));
  const passes = newestFirst.filter(({ kind }) => kind === null);
  for (const item of [...bulk, ...passes]) admit(item);
  return deletions;
}

interface JournalRun {
  readonly journal: SuiteJournal;
  readonly startedAt: string;
  readonly attempt: Attempt;
  readonly path: ConfinedPath;
}

/** The runs that still have their folders, and that the limits apply to. */
function runsIn(journal: SuiteJournal): readonly JournalRun[] {
  const { folder, header, attempts } = journal;
  return attempts.flatMap((attempt) => {
    const path = attempt.folder === null ? null : findConfined(folder, attempt.folder, "folder");
    return path === null || wasShrunk(folder, attempt) ? [] : { journal, startedAt: header.startedAt, attempt, path };
  });
}

function measured({ path, attempt }: JournalRun): KeptRun {
  const files = filesIn(path);
  const bulk = [...Map.groupBy(files, (file) => bulkPartOf(relative(path, file)))]
    .filter(([part]) => part !== "")
    .map(([part, own]) => ({ name: basename(part), path: requireConfined(path, part), bytes: allocatedBytes(own) }));
  return { path, bytes: allocatedBytes(files), kind: kindOf(attempt), bulk };
}

/** The start of a relative path up to the first name in `BULK`, such as "run-3/data". Empty if it has none. */
function bulkPartOf(file: string): string {
  const names = file.split("/");
  return names.slice(0, names.findIndex((name) => BULK.includes(name)) + 1).join("/");
}

function kindOf({ plan, target, broken, failures = [], exitCode }: Attempt): string | null {
  return exitCode === EXIT.pass
    ? null
    : [plan, target, exitCode, ...broken, ...failures.map(failureKey).sort()].join(" ");
}
