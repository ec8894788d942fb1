/** The main loop of the fuzzer: it splits the budget between running random plans and shrinking failures. */

import { distinctStores, type TestedStore } from "../../model/build.ts";
import { type Failure, failureKey } from "../../model/failure.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { SeriesRun } from "../../policy/series.ts";
import { WAIVER_LIMITS, waive } from "../../policy/waivers.ts";
import type { Series } from "../../run/series/series.ts";
import type { ShrunkPlan } from "../shrink/shrink.ts";
import { type Coverage, mergeCoverage } from "../trials/coverage.ts";
import { isDoubt, isStall, problemKey, problemText, type TrialDoubt, type TrialProblem } from "../trials/problems.ts";
import { RunTally } from "../trials/tally.ts";
import type { TrialRecord } from "../trials/trial.ts";
import type { HuntFeedback } from "./feedback/findings.ts";
import { type FileKills, fileKillsOf, mayHideDamage, type SweepProgress } from "./feedback/site-sweep.ts";
import type { Pair } from "./generate/directed/pairs.ts";
import { type CauseGroup, CauseGroups, type DiagnosedRun, KEPT_PER_GROUP, titleOf } from "./triage/groups.ts";

interface HuntOptions {
  readonly plansMax: number;
  /** A run without faults that came before the random plans. It counts as a plan only if it failed. Default: none. */
  readonly baseline?: DiagnosedRun | undefined;
  /** Returns the control runs in which a member has crashed since the last call. Each counts as a further plan. */
  readonly takeCrashedControls?: () => Promise<readonly DiagnosedRun[]>;
  /** Generates and runs the plan with this index, counted from 0. */
  readonly run: (index: number) => Promise<DiagnosedRun>;
  /** Shrinks a violation or a crash, and returns null if it did not recur. Null if nothing is to be shrunk. */
  readonly shrink: ((found: DiagnosedRun, failure: Failure, budgetMs: number) => Promise<ShrunkPlan | null>) | null;
  readonly feedback: HuntFeedback;
  /** Whether the failures of known bugs count like any other. Default: false. */
  readonly includeKnownBugs?: boolean | undefined;
  /** Called after each run has been added to `feedback`. */
  readonly counted?: (run: DiagnosedRun) => void;
  /** Gets the result so far after each plan. */
  readonly onProgress?: (result: HuntResult) => Promise<void> | undefined;
  /** Deletes the folder of a run, once enough runs with the same cause have been kept. */
  readonly discard: (found: TrialRecord) => void;
  /** Whether to leave the runs' results out of the progress log. Default: false. */
  readonly isQuiet?: boolean;
}

/** The runs that had one violation, crash or anomaly, whatever its cause. */
export interface FailureGroup {
  readonly failure: TrialProblem;
  readonly count: number;
  readonly first: TrialRecord;
  /** For the failures that a stall excused: the seeds of the first runs, whose folders are kept. */
  readonly seeds?: readonly number[];
  /** Whether none of the earlier hunts that this one continues had the failure. */
  readonly isNew: boolean;
  /** The time from the start of the hunt to the end of `first`. */
  readonly foundAfterMs: number;
  readonly shrunk: ShrunkPlan | null;
}

export interface HuntResult {
  readonly plans: number;
  /** The number of runs that passed every check, with every fault verified. */
  readonly passed: number;
  /** The number of runs that found nothing, and verified most of their faults but not all. */
  readonly partial: number;
  /** The number of runs with a violation, a crash or an anomaly that is not `isExpected`. */
  readonly failed: number;
  /** The findings, one for each cause: unknown ones, then known bugs, then what was waived. */
  readonly groups: readonly CauseGroup[];
  /** The new ones first, and then in the order in which they were found. */
  readonly kinds: readonly FailureGroup[];
  /**
   * The checks that had nothing to check in most of their runs, so that the hunt says little about their guarantees.
   */
  readonly idle: readonly string[];
  /** The checks that only one run had. */
  readonly drawnOnce: readonly string[];
  readonly coverage: readonly Coverage[];
  /** The builds that the runs tested. Absent if none of them had a verdict. */
  readonly stores?: readonly TestedStore[];
  /** The coverage of the lock sites by this hunt and the earlier ones. Absent if none is known. */
  readonly sweeps?: readonly SweepProgress[];
  /** The same for the file sites. */
  readonly fileSweeps?: readonly SweepProgress[];
  readonly fileKills?: FileKills;
  /** How many pairs the hunt can draw, and those that neither it nor an earlier hunt has covered. */
  readonly pairs?: { readonly possible: number; readonly unmet: readonly Pair[] };
  /** The evidence of all runs. */
  readonly runs: readonly SeriesRun[];
  /** The error of the full disk that ended the hunt. */
  readonly fullDisk?: string;
}

/** The time that is reserved for shrinking each failure, and the share of the budget for all of them together. */
const SHRINK_MS = 5 * 60_000;
const SHRINKING_SHARE = 0.3;

/** Counts a hunt's runs, groups those that failed, and logs each result that needs attention. */
export class HuntTally {
  readonly #counts = { plans: 0, passed: 0, partial: 0, failed: 0 };
  /** By `problemKey`. */
  readonly #kinds = new Map<string, FailureGroup>();
  readonly #groups: CauseGroups;
  readonly #runs = new RunTally();
  readonly #feedback: HuntFeedback;
  readonly #log: (text: string) => void;
  /** For each check: how many runs had it, and in how many of them it had nothing to check. */
  readonly #uses = new Map<string, CheckUse>();
  #coverage: readonly Coverage[] = [];
  #stores: readonly TestedStore[] = [];
  #pairs: readonly Pair[] = [];
  #activities: readonly string[] = [];

  /** Each run is added to `feedback` too. */
  constructor(feedback: HuntFeedback, log: (text: string) => void, includeKnownBugs = false) {
    this.#groups = new CauseGroups(feedback, includeKnownBugs);
    this.#feedback = feedback;
    this.#log = log;
  }

  get result(): HuntResult {
    const kinds = [...this.#kinds.values()].sort((a, b) => Number(b.isNew) - Number(a.isNew));
    const idle = [...this.#uses].flatMap(([check, use]) => (isMostlyIdle(use) ? [check] : []));
    const { sweeps, fileSweeps } = this.#feedback;
    const fileKills = fileKillsOf(this.#feedback.stored, this.#activities);
    const unmet = this.#pairs.filter((pair) => !this.#feedback.isCovered(pair));
    return {
      ...this.#counts,
      ...(sweeps.length > 0 && { sweeps }),
      ...(fileSweeps.length > 0 && { fileSweeps }),
      ...(fileKills !== null && { fileKills }),
      ...(this.#pairs.length > 0 && { pairs: { possible: this.#pairs.length, unmet } }),
      ...(this.#stores.length > 0 && { stores: this.#stores }),
      groups: this.#groups.all,
      kinds,
      idle,
      drawnOnce: [...this.#uses].flatMap(([check, { runs }]) => (runs === 1 ? [check] : [])),
      coverage: this.#coverage,
      runs: this.#runs.runs,
    };
  }

  /** Whether the run has a cause or a doubt of which too few folders have been kept. */
  keepsFolderOf(run: DiagnosedRun): boolean {
    const isRare = (doubt: TrialDoubt): boolean => (this.#kinds.get(problemKey(doubt))?.count ?? 0) < KEPT_PER_GROUP;
    return this.#groups.needsFolderOf(run) || run.doubts.some(isRare);
  }

  /** Counts a run that ended `elapsedMs` into the hunt, and returns whether its folder is to be kept. */
  add(one: DiagnosedRun, elapsedMs: number): boolean {
    const { name, checks } = one.plan;
    const [found, isKept] = [foundIn(one), this.keepsFolderOf(one)];
    // A stall is the host's doing, so it neither counts against the store nor makes similar plans rarer.
    const ofPlan = found.filter((problem) => !isStall(problem));
    this.#counts.plans++;
    this.#coverage = mergeCoverage([...this.#coverage, ...(one.coverage ?? [])]);
    this.#stores = distinctStores([...this.#stores, ...(one.stores ?? [])]);
    if (one.status === "PASS") this.#counts.passed++;
    else if (ofPlan.length > 0) this.#counts.failed += Number(!ofPlan.every(isExpected));
    else if (one.unproven.length > 0 && isMostlyExercised(one)) this.#counts.partial++;
    for (const text of one.unproven) this.#log(`${name}: ${text}`);
    if (one.idle.length > 0) this.#log(`${name}: nothing to check for ${one.idle.join(", ")}`);
    for (const check of checks) {
      const { runs = 0, idle = 0 } = this.#uses.get(check) ?? {};
      this.#uses.set(check, { runs: runs + 1, idle: idle + Number(one.idle.includes(check)) });
    }
    this.#feedback.add(one.plan, ofPlan);
    if (one.pairs !== undefined) {
      this.#feedback.addPairs(one.pairs);
      this.#pairs = one.pairs.possible;
    }
    const foundAfterMs = Math.round(elapsedMs);
    const kinds = found.map((failure) => this.#addKind(failure, one, foundAfterMs));
    const groups = this.#groups.add(one, foundAfterMs);
    if (one.sites !== undefined) {
      this.#feedback.addSites(one.sites, one.doubts.length === 0 && !waivedIn(one, groups).some(mayHideDamage));
      this.#activities = one.sites.activities;
    }
    this.#runs.add(evidenceIn(one), groups.length > 0 && groups.every(({ isWaived }) => isWaived));
    const texts = [
      ...groups.map((group) => titleOf(group) + (group.isWaived ? " (waived)" : noteIfNew(group))),
      ...kinds.filter(({ failure }) => isDoubt(failure)).map((kind) => problemText(kind.failure) + noteIfNew(kind)),
    ];
    if (texts.length > 0)
      this.#log(`${name}: ${texts.join("; ")}${isKept && one.folder !== "" ? `: ${one.folder}` : ""}`);
    return isKept;
  }

  /** Whether the group in which `run` had this failure has a shrunk plan. */
  isShrunk(run: DiagnosedRun, failure: Failure): boolean {
    return this.#groups.isShrunk(run, failure);
  }

  /** Records that the folder of `run`, which has been counted, has a shrunk plan for this failure. */
  addShrunk(run: DiagnosedRun, failure: Failure, shrunk: ShrunkPlan): void {
    this.#groups.addShrunk(run, failure, shrunk);
    const kind = this.#kinds.get(problemKey(failure));
    if (kind?.shrunk === null) this.#kinds.set(problemKey(failure), { ...kind, first: run, shrunk });
  }

  #addKind(failure: TrialProblem, first: TrialRecord, foundAfterMs: number): FailureGroup {
    const isNew = this.#feedback.isNew(failure);
    const earlier: FailureGroup = this.#kinds.get(problemKey(failure)) ?? {
      failure,
      count: 0,
      first,
      isNew,
      foundAfterMs,
      shrunk: null,
    };
    const seeds = [...(earlier.seeds ?? []), first.plan.seed].slice(0, KEPT_PER_GROUP);
    const kind = { ...earlier, count: earlier.count + 1, ...(isStall(failure) && { seeds }) };
    this.#kinds.set(problemKey(failure), kind);
    return kind;
  }
}

interface CheckUse {
  readonly runs: number;
  readonly idle: number;
}

function isMostlyIdle({ runs, idle }: CheckUse): boolean {
  return idle > runs * WAIVER_LIMITS.partialShare;
}

/** The run's own waived failures. Its groups also have the symptoms of other runs. */
function waivedIn({ failures }: TrialRecord, groups: readonly CauseGroup[]): readonly Failure[] {
  const waived = groups.flatMap(({ symptoms }) => symptoms.filter(({ isWaived }) => isWaived));
  return failures.filter((own) => waived.some(({ failure }) => failureKey(failure) === failureKey(own)));
}

function noteIfNew({ isNew, count }: FailureGroup | CauseGroup): string {
  return isNew && count === 1 ? " (new)" : "";
}

/** Overlapping faults can leave no time to serve requests. The recovery probe still finds a store that hangs. */
function isExpected(one: TrialProblem): boolean {
  return one.kind === "inconclusive" && one.cause === "unresponsive";
}

function isMostlyExercised({ plan, unproven, doubts }: TrialRecord): boolean {
  return unproven.length <= plan.faults.length * WAIVER_LIMITS.partialShare && !doubts.some(isExpected);
}

function evidenceIn(run: TrialRecord): readonly Evidence[] {
  return run.evidence.map((evidence) => ({
    ...(isMostlyExercised(run) ? waive("partial-run", evidence) : evidence),
    details: [`first    ${run.plan.name}`, ...(evidence.details ?? [])],
  }));
}

function foundIn({ failures, doubts }: TrialRecord): readonly TrialProblem[] {
  return [...failures, ...doubts];
}

/** Runs random plans, groups the failed runs, and shrinks those with a new failure. Rejects as `options.run` does. */
export async function hunt(series: Series, options: HuntOptions): Promise<HuntResult> {
  const { baseline, feedback, shrink, isQuiet = false } = options;
  const log = (text: string): void => (isQuiet ? undefined : series.context.progress.log(text));
  const tally = new HuntTally(feedback, log, options.includeKnownBugs);
  const due = (): readonly Shrinkable[] => (shrink === null ? [] : dueForShrinking(tally.result.groups));
  const reserveMs = (): number => Math.min(due().length * SHRINK_MS, series.budgetMs * SHRINKING_SHARE);
  const steps = series.steps(options.plansMax, reserveMs);
  const count = (record: DiagnosedRun): void => {
    if (!tally.add(record, series.elapsedMs) && foundIn(record).length > 0) options.discard(record);
    options.counted?.(record);
  };
  const runPlan = async (index: number): Promise<void> => {
    count(await options.run(index));
    for (const control of (await options.takeCrashedControls?.()) ?? []) count(control);
    await options.onProgress?.(tally.result);
  };
  if (baseline?.status === "FAIL") count(baseline);
  else if (baseline !== undefined) options.discard(baseline);
  await series.sideBySide(() => {
    const step = steps.next();
    return step.done === true ? null : runPlan(step.value);
  });
  for (const [i, { first, failure }] of due().entries()) {
    if (shrink === null || series.isStopped || series.leftMs <= 0) break;
    // A few plans that are small are worth more than many whose search has just begun.
    const budgetMs = Math.max(series.leftMs / (due().length - i), Math.min(series.leftMs, SHRINK_MS));
    const shrunk = await shrink(first, failure, budgetMs);
    if (shrunk !== null) tally.addShrunk(first, failure, shrunk);
  }
  return { ...tally.result, ...(series.fullDisk !== null && { fullDisk: series.fullDisk }) };
}

interface Shrinkable {
  readonly first: DiagnosedRun;
  readonly failure: Failure;
}

/**
 * The earliest symptom of each new group that fails the hunt. A run's folder holds one shrunk plan. Liveness failures
 * come last, because each of their runs waits for timeouts.
 */
function dueForShrinking(groups: readonly CauseGroup[]): readonly Shrinkable[] {
  const due = groups
    .filter(({ isNew }) => isNew)
    .flatMap(({ symptoms }) =>
      symptoms.flatMap(({ first, failure, isWaived }) => (isWaived ? [] : { first, failure })).slice(0, 1),
    )
    .sort((a, b) => Number(a.failure.kind === "liveness") - Number(b.failure.kind === "liveness"));
  return due.filter(({ first }, i) => due.findIndex((earlier) => earlier.first === first) === i);
}
