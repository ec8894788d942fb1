/** Starts a new suite run, or resumes an interrupted one. */

import { realpathSync } from "node:fs";
import { join } from "node:path";
import { filesystemOf, inspectMachine } from "../../host/environment.ts";
import { plural } from "../../model/format.ts";
import type { Shard } from "../../model/suite-run.ts";
import { RunError } from "../../run/error.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { redact } from "../../secrets/known.ts";
import { refuseForeignFiles } from "../../stored/reports-folder.ts";
import { omissionTexts, type SuiteHistoryReader } from "../../stored/suite-history.ts";
import type { Attempt } from "../attempt.ts";
import { createJournal, hasHeartbeat, readJournals, type SuiteJournal, takeOwnership } from "../folder/journal.ts";
import type { JournalHeader } from "../folder/journal-format.ts";
import { withStartLock } from "../folder/start-lock.ts";
import type { Repositories } from "../onset/repositories.ts";
import type { Suite } from "../suite.ts";
import { digestOf, possibleDigests } from "./digest.ts";
import type { ProbeTimes } from "./host-probes.ts";
import { findRebuiltTarget } from "./replaced-builds.ts";
import type { RunRequest } from "./run-once.ts";

/** A suite run can be resumed for this long after its last run. After that, its targets have probably been rebuilt. */
const RESUMABLE_MS = 12 * 3_600_000;

export interface SuiteRunOptions extends SeriesContext {
  /** The whole suite, of which `shard` runs its share. */
  readonly suite: Suite;
  readonly reportsDir: string;
  /** The directory whose history has the baselines. Default: `reportsDir`. */
  readonly baselineDir?: string;
  /** Reads the history of either directory. All steps share it, so that a file is parsed once. */
  readonly readHistory: SuiteHistoryReader;
  /** The seed of the suite run. If null, a resumed one keeps its seed and a new one gets a random seed. */
  readonly seed: number | null;
  readonly shard: Shard;
  readonly randomSeed: () => number;
  readonly now: () => Date;
  /** Starts over even if the last suite run was interrupted. */
  readonly startOver: boolean;
  /** The version of faultline. */
  readonly version: string;
  /** The command that starts faultline, for printed command lines. */
  readonly program: string;
  /** Resolves with null if the run has no result and may be scheduled again. */
  readonly run: (request: RunRequest) => Promise<Attempt | null>;
  /** Runs the host probes, using `folder` for the disk probe. Default: the host is not probed. */
  readonly probe?: (folder: string) => ProbeTimes | Promise<ProbeTimes>;
  /** Reads the commits of the targets that are built from git. Default: no commits are listed. */
  readonly repositories?: Repositories;
  /** Whether the pod of the last run was taken away, which interrupts only that run. Default: never. */
  readonly wasEvicted?: () => boolean;
  /** How a fan-out spreads the suite run. It resumes only in the same way. Absent for a local one. */
  readonly pods?: { readonly shards: number; readonly isExclusive: boolean };
}

/** A suite run that this process now owns. */
export type OpenSuiteRun = Pick<SuiteJournal, "name" | "header" | "attempts" | "probes" | "host">;

/** Resumes the suite's last run if it was interrupted, and otherwise starts a new one. Rejects with `RunError`. */
export async function openSuiteRun(options: Omit<SuiteRunOptions, "run">): Promise<OpenSuiteRun> {
  const { suite, reportsDir, seed, startOver, version, progress } = options;
  checkReportsDir(reportsDir);
  refuseForeignFiles(reportsDir);
  const journals = readJournals(reportsDir, suite.name);
  const running = journals.find(({ owner }) => owner === "running");
  if (running !== undefined) throw alreadyRunning(running.folder);
  const last = journals.at(-1);
  const history = options.readHistory(reportsDir);
  for (const text of omissionTexts(history)) progress.log(text);
  const isOver = last === undefined || history.suiteRuns.some(({ night }) => night === last.name);
  if (!isOver) {
    const { header, modifiedMs } = last;
    const asksSame = possibleDigests(suite).some((digest) => asksOf(digest, options) === header.asks);
    const isSame = asksSame && header.faultlineVersion === version && (seed ?? header.seed) === header.seed;
    const isResumable = !startOver && isSame && Date.now() - modifiedMs < RESUMABLE_MS;
    const attempts = last.attempts.map((attempt) => withOriginalNames(attempt, suite));
    if (isResumable && (await hasSameBuilds(attempts, options)) && (await isAbandoned(last, options))) {
      const resumed = asOnlyStart(journals, options, () => {
        takeOwnership(last.folder);
        return { ...last, attempts };
      });
      progress.log(`resuming ${last.name} after ${plural(last.attempts.length, "run")}; use --new to start over`);
      return resumed;
    }
    const state = last.owner === "gone" ? "was interrupted" : "may still be running elsewhere";
    progress.log(`${last.name} ${state} and is not resumed; its results stay in its folder`);
  }
  return asOnlyStart(journals, options, () => createSuiteRun(options));
}

/** Calls `start` unless another process has started the suite since `seen` was read. The two are one atomic step. */
function asOnlyStart(
  seen: readonly SuiteJournal[],
  { reportsDir, suite }: Omit<SuiteRunOptions, "run">,
  start: () => OpenSuiteRun,
): OpenSuiteRun {
  const startsSeen = new Map(seen.map(({ name, starts }) => [name, starts]));
  const opened = withStartLock(reportsDir, suite.name, () => {
    const rival = readJournals(reportsDir, suite.name).find(({ name, starts }) => starts !== startsSeen.get(name));
    if (rival !== undefined) throw alreadyRunning(rival.folder);
    return start();
  });
  if (opened === null) throw alreadyRunning(reportsDir);
  return opened;
}

function alreadyRunning(folder: string): RunError {
  return new RunError(`${folder}: this suite is already running; choose another directory with --out`, "usage");
}

function asksOf(digest: string, { suite, shard, pods }: Omit<SuiteRunOptions, "run">): string {
  return JSON.stringify([digest, suite.label, shard, ...(pods === undefined ? [] : [pods])]);
}

function createSuiteRun(options: Omit<SuiteRunOptions, "run">): OpenSuiteRun {
  const { suite, reportsDir, seed, randomSeed, now, version } = options;
  const startedAt = now();
  const name = makeRunFolder(reportsDir, suite.name, startedAt);
  const folder = join(reportsDir, name);
  const { cpu, cores, usableCores, node } = inspectMachine();
  const header: JournalHeader = {
    format: 1,
    suite: suite.name,
    seed: seed ?? randomSeed(),
    startedAt: startedAt.toISOString(),
    asks: asksOf(digestOf(suite), options),
    faultlineVersion: version,
    machine: { cpu, cores, usableCores, node, filesystem: filesystemOf(realpathSync(folder)) },
  };
  createJournal(folder, header);
  return { name, header, attempts: [], probes: [], host: null };
}

/** The journal may redact a secret in a name, but a run counts only under the names that the suite uses. */
function withOriginalNames(attempt: Attempt, { entries, against }: Suite): Attempt {
  const own = entries.filter(({ part, name }) => part === attempt.part && redact({ plan: name }).plan === attempt.plan);
  const targets = attempt.isPrevious && against !== null ? [against] : own.map((entry) => entry.target);
  const target = targets.find((name) => redact({ target: name }).target === attempt.target);
  return { ...attempt, plan: own[0]?.name ?? attempt.plan, target: target ?? attempt.target };
}

async function hasSameBuilds(attempts: readonly Attempt[], options: Omit<SuiteRunOptions, "run">): Promise<boolean> {
  const { suite, environment, progress, interruption } = options;
  const log = (text: string): void => progress.log(text);
  const change = await findRebuiltTarget(attempts, suite, { environment, log, signal: interruption.signal });
  if (change !== null) log(change);
  return change === null;
}

async function isAbandoned(journal: SuiteJournal, { progress, interruption }: SeriesContext): Promise<boolean> {
  if (journal.owner === "gone") return true;
  progress.log(`checking whether ${journal.name} is still running elsewhere, which takes up to a minute`);
  return !(await hasHeartbeat(journal, interruption.signal));
}
