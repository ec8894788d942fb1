/** Executes a suite run: picks each next run, records how it ended, and adds the result to the history. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { commandText } from "../invocation.ts";
import { EXIT, isSystemError, SIGNAL_EXITS } from "../model/exit.ts";
import { type Evidence, interruptEvidence, statusOf } from "../model/outcome.ts";
import type { HistoryGate, SuiteRun } from "../model/suite-run.ts";
import { writeDashboard } from "../report/dashboard/write.ts";
import { noSpaceError } from "../run/disk-watch.ts";
import { resultOf, Series } from "../run/series/series.ts";
import { removeConfined, requireConfined } from "../stored/confined-path.ts";
import { DASHBOARD_FILE } from "../stored/reports-folder.ts";
import { RUN_FILES } from "../stored/run-files.ts";
import { type Attempt, lastingEvidence } from "./attempt.ts";
import type { Entry, Part } from "./entry.ts";
import { writeCarryOver } from "./folder/carry-over.ts";
import { addAttempt, addProbe, releaseOwnership } from "./folder/journal.ts";
import { compressData, pruneSuiteRuns } from "./folder/retention.ts";
import { storeSuiteRun } from "./folder/store.ts";
import { leftOutBugEvidence, withBugPlansShuffled } from "./kinds/bug-plans.ts";
import { entryKind, isSelfCheck, keepsFolder, kindOfRun, withKnown } from "./kinds/catalogue.ts";
import { withOnsets } from "./onset/onsets.ts";
import { commitLogs, type Repositories, unreportedCommits } from "./onset/repositories.ts";
import { withPreviousFailures } from "./previous/previous-failures.ts";
import { referenceProbeName } from "./reference.ts";
import { historyEvidence, missedAgainstBaseline } from "./result/against-history.ts";
import { historyEntries, OUT_OF_TIME } from "./result/history-entries.ts";
import { omissionEvidence } from "./result/omissions.ts";
import {
  CONCESSION_SUBJECT,
  type DecidedSuiteRun,
  decideSuiteRun,
  outcomeOfEntry,
  storageEvidence,
  type UndecidedSuiteRun,
} from "./result/outcome.ts";
import { expectedResults } from "./result/requests.ts";
import { baselineThresholds } from "./result/tracked.ts";
import { digestOf } from "./run/digest.ts";
import { type ProbeTimes, probesOf } from "./run/host-probes.ts";
import { type OpenSuiteRun, openSuiteRun, type SuiteRunOptions } from "./run/open.ts";
import { hasStalled, pendingRetry } from "./run/retries.ts";
import { argumentsOf, seedOf } from "./run/run-arguments.ts";
import { attemptText } from "./run/text.ts";
import { expectedRestMs, type Job, nextRun, overrunningJobs, positionText, unchargedMs } from "./schedule.ts";
import { shareOf } from "./start/shard.ts";
import type { Suite } from "./suite.ts";

/**
 * Runs a suite until every plan has run or the budget is spent, and appends the result to the history. A suite run
 * that a signal or a full disk has stopped is not appended, and the next call resumes it. Rejects with `RunError` if a
 * folder cannot be created or another process is running the same suite.
 */
export async function runSuite(options: SuiteRunOptions): Promise<DecidedSuiteRun> {
  const opened = await openSuiteRun(options);
  const runner = new SuiteRunner(options, opened);
  try {
    await runner.run();
  } catch (error) {
    return decideSuiteRun(runner.result("the suite could not continue"), [], [systemErrorEvidence(error)]);
  } finally {
    options.progress.end();
    releaseOwnership(join(options.reportsDir, opened.name));
  }
  return await concludeSuiteRun(runner.result(), options, [], []);
}

/**
 * Decides a suite run's outcome, and appends it to the history unless it was interrupted. `expected` and `evidence`
 * concern the suite run as a whole.
 */
export async function concludeSuiteRun(
  current: ReturnType<SuiteRunner["result"]>,
  options: Omit<SuiteRunOptions, "run">,
  expected: readonly string[],
  evidence: readonly Evidence[],
): Promise<DecidedSuiteRun> {
  const { reportsDir, baselineDir = reportsDir, interruption, suite, shard, progress, repositories } = options;
  const { readHistory } = options;
  const { by } = interruption;
  // A shard is not compared with the history here; `merge` does that for all shards together.
  const history = by !== null || shard.of > 1 ? null : readHistory(baselineDir);
  const ofHistory =
    history === null
      ? []
      : [...historyEvidence(current, current.gate, history.suiteRuns), ...omissionEvidence(history, current.gate)];
  const conceded = (suite.concessions ?? []).map(
    (summary): Evidence => ({ subject: CONCESSION_SUBJECT, kind: "warning", summary }),
  );
  const all = [
    ...interruptEvidence("suite", by),
    ...evidence,
    ...conceded,
    ...leftOutBugEvidence(suite.leftOutBugPlans),
    ...ofHistory,
  ];
  const decided = decideSuiteRun(current, expected, all);
  const suiteRun =
    by === null && repositories ? await withCommits(decided, history?.suiteRuns ?? null, repositories) : decided;
  try {
    if (by === null) storeSuiteRun(suiteRun, { reportsDir, readHistory, log: (text) => progress.log(text) });
    else writeCarryOver(reportsDir, readHistory);
    return suiteRun;
  } catch (error) {
    return decideSuiteRun(current, expected, [...all, systemErrorEvidence(error)]);
  }
}

/** `history` is null for a shard, which stores the commits for `merge`. */
async function withCommits(
  decided: DecidedSuiteRun,
  history: readonly SuiteRun[] | null,
  repositories: Repositories,
): Promise<DecidedSuiteRun> {
  const suiteRun = { ...decided, ...(await unreportedCommits(decided, repositories)) };
  const logs = await commitLogs(suiteRun, history ?? [], repositories);
  if (history !== null) return withOnsets(suiteRun, history, logs);
  return logs.length === 0 ? suiteRun : { ...suiteRun, commitLogs: logs };
}

/** Rethrows any other error. */
function systemErrorEvidence(error: unknown): Evidence {
  if (!isSystemError(error)) throw error;
  return storageEvidence(error);
}

/**
 * Keeps only the proven failures of a run that was interrupted. Returns null if there are none: it is rerun on resume.
 */
function salvaged(attempt: Attempt): Attempt | null {
  if (attempt.isPrevious) return null;
  const evidence = lastingEvidence(attempt).filter(({ kind }) => statusOf(kind) === "FAIL");
  if (evidence.length === 0) return null;
  return { ...attempt, evidence, exitCode: outcomeOfEntry(evidence).exitCode, missed: [], figures: [] };
}

/** A signal to the whole process group can also kill a tool that the run started, which then looks like an error. */
function wasCutShort({ exitCode, evidence }: Attempt): boolean {
  return exitCode >= EXIT.usage || evidence.some(({ kind }) => kind in SIGNAL_EXITS);
}

function reportIn(reportsDir: string, folder: string): string | null {
  const report = join(folder, RUN_FILES.report);
  return existsSync(join(reportsDir, report)) ? report : null;
}

/** Executes one shard of an open suite run, and writes its runs to the journal. */
export class SuiteRunner {
  readonly #options: SuiteRunOptions;
  /** What this shard runs. */
  readonly #share: Suite;
  readonly #gate: HistoryGate;
  readonly #history: readonly SuiteRun[];
  readonly #opened: OpenSuiteRun;
  readonly #attempts: Attempt[];
  readonly #probes: ProbeTimes[];
  readonly #folder: string;
  readonly #series: Series;

  constructor(options: SuiteRunOptions, opened: OpenSuiteRun) {
    this.#options = options;
    this.#share = withBugPlansShuffled(shareOf(options.suite, options.shard), opened.header.seed, options.shard);
    const { failsOnRegression, accepted, entries } = options.suite;
    // An entry has a record for each target, but its thresholds apply to all of them.
    const thresholds = new Map(entries.flatMap(baselineThresholds).map((one) => [`${one.plan}\n${one.text}`, one]));
    const expected = expectedResults(options.suite);
    this.#gate = {
      failsOnRegression,
      accepted,
      thresholds: [...thresholds.values()],
      followsRenames: true,
      ...(expected.length > 0 && { expected }),
    };
    const { reportsDir, baselineDir = reportsDir, readHistory } = options;
    this.#history = readHistory(baselineDir).suiteRuns;
    this.#opened = opened;
    this.#attempts = [...opened.attempts];
    this.#probes = [...opened.probes];
    this.#folder = join(reportsDir, opened.name);
    const spentMs = this.#attempts.reduce((sum, { tookMs }) => sum + tookMs, 0);
    this.#series = new Series(options, { budgetMs: options.suite.budgetMs, spentMs });
  }

  /** Runs until nothing is left, the budget is spent, or an interrupt. Rejects as `options.run` does. */
  async run(): Promise<void> {
    const series = this.#series;
    // A slow probe must not decide whether a tight budget allows any run at all.
    const beforeProbeMs = this.#leftMs;
    if (this.#probes.length === 0) await this.#probe();
    // A negative reserve lets the series go on beyond its budget, by the time that does not count against it.
    const reserveMs = (): number =>
      overrunningJobs(this.#share, this.#attempts).length > 0 ? -Infinity : -unchargedMs(this.#share, this.#attempts);
    for (const step of series.steps(Infinity, reserveMs)) {
      const job = nextRun(this.#share, this.#attempts, step === 0 ? beforeProbeMs : this.#leftMs);
      if (job === null) break;
      const ended = await this.#run(job);
      if (ended === null) continue;
      if (ended.evidence.some(({ isDiskFull }) => isDiskFull)) {
        // Every later run would fail too. Like an interrupted run, this one counts only with its proven failures.
        this.salvage(ended);
        throw noSpaceError();
      }
      const attempt = this.#withSuiteRules(ended);
      const wasStopped = series.isInterrupted || this.#options.wasEvicted?.() === true;
      const kept = wasStopped && wasCutShort(attempt) ? salvaged(attempt) : attempt;
      if (kept === null) this.#removeFolder(attempt);
      else await this.#add(kept);
    }
    if (!series.isInterrupted) await this.#probe();
  }

  /** Records the proven failures of a run that has no complete result, because it was abandoned or its disk is full. */
  salvage(ended: Attempt): void {
    const kept = salvaged(this.#withSuiteRules(ended));
    if (kept === null) return;
    this.#attempts.push(kept);
    addAttempt(this.#folder, kept);
  }

  get #leftMs(): number {
    return this.#series.leftMs + unchargedMs(this.#share, this.#attempts);
  }

  async #probe(): Promise<void> {
    const times = await this.#options.probe?.(this.#folder);
    if (times === undefined) return;
    this.#probes.push(times);
    addProbe(this.#folder, times);
  }

  /** Applies what the child process does not know: the suite's known failures and baseline thresholds. */
  #withSuiteRules(ended: Attempt): Attempt {
    // A stalled run measured the host, so it is neither compared with a baseline nor part of one.
    const measured = hasStalled(ended) ? { ...ended, figures: [], stalledFigures: ended.figures } : ended;
    if (isSelfCheck(ended)) return measured;
    const entry = this.#share.entries.find(
      ({ part, name, target }) =>
        part === ended.part && name === ended.plan && (ended.isPrevious || target === ended.target),
    ) as Entry;
    const { registry } = entry;
    const attempt = withPreviousFailures(measured, entry, this.#share.against);
    if (attempt.isPrevious) {
      // Apply the targets' known failures to the previous build, which probably has them too and must stay a baseline.
      const known = this.#share.known.map((one) => ({ ...one, target: attempt.target }));
      return { ...attempt, evidence: withKnown(attempt, known, registry) };
    }
    const current = this.result();
    const missed = attempt.isNoisy === true ? [] : missedAgainstBaseline(attempt, current, this.#gate, this.#history);
    const widely = [...(attempt.missedWidely ?? []), ...missed.flatMap(({ text, isWide }) => (isWide ? text : []))];
    const builds = { against: this.#share.against, attempts: [...this.#attempts, attempt] };
    const evidence = entryKind(entry).withCatalogued?.(attempt, entry, builds) ?? attempt.evidence;
    return {
      ...attempt,
      evidence: withKnown({ ...attempt, evidence }, this.#share.known, registry),
      missed: [...attempt.missed, ...missed.map(({ text }) => text)],
      ...(widely.length > 0 && { missedWidely: widely }),
    };
  }

  get #machine(): OpenSuiteRun["header"]["machine"] {
    return this.#opened.host ?? this.#opened.header.machine;
  }

  /** What has run so far. `whyEnded` explains the plans that have not, unless the suite was interrupted. */
  result(whyEnded: string = OUT_OF_TIME): UndecidedSuiteRun & { readonly gate: HistoryGate } {
    const { suite, shard, program, reportsDir, interruption, now } = this.#options;
    const whyNotRun = interruption.by === null ? whyEnded : "the suite was interrupted";
    const machine = this.#machine;
    const { name, header } = this.#opened;
    const { startedAt, faultlineVersion, seed } = header;
    const reportOf = (attempt: Attempt): string | null => {
      const { pageOf = reportIn } = kindOfRun(attempt);
      return attempt.folder === null ? null : pageOf(reportsDir, join(name, attempt.folder));
    };
    const probes = probesOf(this.#timesOf(0, "before"), this.#timesOf(1, "after"), machine, this.#history);
    const attempts = this.#attempts;
    return {
      format: 1,
      night: name,
      suite: suite.name,
      seed,
      startedAt,
      endedAt: now().toISOString(),
      tookMs: Math.round(this.#series.elapsedMs),
      faultlineVersion,
      shard,
      ...(suite.only === undefined ? {} : { only: suite.only }),
      digest: digestOf(suite),
      ...(suite.label === null ? {} : { label: suite.label }),
      gate: this.#gate,
      keep: suite.keep,
      machine: { ...machine, probes },
      runs: historyEntries({ suite: this.#share, seed, shard, program, attempts, whyNotRun, reportOf }),
    };
  }

  /** The host probes from before (0) or after (1) the runs, plus the CPU per request of that part's reference run. */
  #timesOf(index: 0 | 1, part: Part): ProbeTimes {
    const reference = this.#attempts.find((one) => one.part === part && one.isNoisy !== true);
    const cpuNs = reference?.figures[0]?.value;
    return { ...this.#probes[index], ...(cpuNs !== undefined && { [referenceProbeName(reference?.build)]: cpuNs }) };
  }

  async #run(job: Job): Promise<Attempt | null> {
    const { suite, shard, program, interruption, progress, run } = this.#options;
    const seed = seedOf(this.#opened.header.seed, job, shard);
    const args = argumentsOf(job, suite, seed);
    const request = { job, seed, args, command: commandText({ program }, args), folder: this.#folder, interruption };
    if (pendingRetry(job) !== null)
      progress.log(`retrying ${job.entry.name} on ${job.target}, because the host stalled`);
    return resultOf(await this.#series.run(null, () => run({ ...request, status: this.#statusOf(job) })));
  }

  /** Writes the status line of a run that starts now. The time left counts down, because a soak may run for hours. */
  #statusOf(job: Job): (text: string) => void {
    const series = this.#series;
    const position = positionText(this.#share, job, this.#attempts);
    const endMs = series.elapsedMs + expectedRestMs(this.#share, this.#attempts, this.#leftMs);
    return (text) => {
      const minutes = Math.max(1, Math.round((endMs - series.elapsedMs) / 60_000));
      this.#options.progress.status(`${position}, ${minutes} min left: ${job.entry.name} on ${job.target}: ${text}`);
    };
  }

  async #add(attempt: Attempt): Promise<void> {
    const { suite, reportsDir, readHistory, progress } = this.#options;
    const passed = attempt.exitCode === EXIT.pass;
    const recorded = keepsFolder(attempt) ? attempt : { ...attempt, folder: null };
    this.#attempts.push(recorded);
    addAttempt(this.#folder, recorded);
    progress.log(attemptText(recorded));
    if (recorded.folder === null) return this.#removeFolder(attempt);
    if (!passed) await compressData(requireConfined(this.#folder, recorded.folder));
    const current = { suite: suite.name, night: this.#opened.name, keep: suite.keep };
    const hasDeleted = pruneSuiteRuns(current, { reportsDir, readHistory, log: (text) => progress.log(text) });
    // The dashboard must not link to what is gone, even if this suite run never ends.
    if (hasDeleted && existsSync(join(reportsDir, DASHBOARD_FILE)))
      writeDashboard(reportsDir, readHistory, this.#opened.name);
  }

  #removeFolder({ folder }: Attempt): void {
    if (folder !== null) removeConfined(requireConfined(this.#folder, folder));
  }
}
