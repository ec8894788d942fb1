/** Decides which run of a suite comes next, from the runs that have ended and the remaining budget. */

import { assert } from "../../base/assert.ts";
import { sum } from "../../base/sum.ts";
import { EXIT } from "../model/exit.ts";
import { statusOf } from "../model/outcome.ts";
import { WAIVER_LIMITS } from "../policy/waivers.ts";
import { type Attempt, hasMissedWidely, hasNoVerdict, lastingEvidence } from "./attempt.ts";
import {
  comparesPrevious,
  type Entry,
  isBugPlan,
  isRequired,
  ownBudgetMs,
  type Part,
  type PortableEntry,
} from "./entry.ts";
import { entryKind } from "./kinds/catalogue.ts";
import { type SettingLoss, settingLossOf } from "./previous/lost-settings.ts";
import { compareWithPrevious } from "./previous/previous-build.ts";
import { applyRetries, type JobRuns, pendingRetry } from "./run/retries.ts";
import type { Suite } from "./suite.ts";

/** After a missed threshold a plan runs this many times in total, and fails if two of the runs miss it. */
export const MEASUREMENTS_MAX: number = WAIVER_LIMITS.measurements;
/** The maximum number of runs in which the self-check's deliberate bug has to be detected. */
const SELF_CHECK_RUNS_MAX = 3;
/** A search on a target is abandoned after this many runs without a verdict. */
const WITHOUT_VERDICT_MAX = 3;
/** The runs of bug plans that follow each other run of the search. Most take about ten seconds. */
const BUG_PLANS_PER_TURN = 8;
/** How much longer than estimated a plan may take on a slow runner, with a retry now and then. */
const SLOW_RUNNER_FACTOR = 1.25;
/** What such a runner adds even to the shortest plan, by starting and checking it slowly. */
const SLOW_RUN_EXTRA_MS = 10_000;

/** An entry on one target, with its runs so far. */
export interface Job<Item extends PortableEntry = Entry> extends JobRuns {
  readonly part: Part;
  readonly entry: Item;
  /** The entry's target, unless `isPrevious` is set. */
  readonly target: string;
  /** The entry's runs on the previous build. */
  readonly previous: readonly Attempt[];
  /** Set if the target has failed to launch, and may have lost a setting that the previous build has. */
  readonly settingLoss?: SettingLoss | undefined;
  /** Set by `nextRun` if `target` is the previous build, with which the entry's targets are compared. */
  readonly isPrevious?: true;
}

/** All jobs in execution order. */
export function jobsOf(suite: Suite, attempts: readonly Attempt[]): readonly Job[] {
  return listedJobs(suite, attempts).filter(({ entry }) => entry.whyUnfit === undefined);
}

/** Like `jobsOf`, including the jobs that never run because they do not fit their target. */
export function listedJobs({ entries, against, fitsSettings }: Suite, attempts: readonly Attempt[]): readonly Job[] {
  return entries.map((loaded) => {
    const entry = entryKind(loaded).forBuilds?.(loaded, { against, attempts }) ?? loaded;
    const { part, name, target } = entry;
    const ofEntry = attempts.filter((one) => one.part === part && one.plan === name);
    const own = ofEntry.filter((one) => one.target === target && !one.isPrevious);
    const job = { part, entry, target, ...applyRetries(own), previous: ofEntry.filter((one) => one.isPrevious) };
    const hasControl = fitsSettings === true && against !== null && part === "plans";
    return hasControl ? { ...job, settingLoss: settingLossOf(job, attempts) } : job;
  });
}

/**
 * The job to run next, or null if none fits into `leftMs`. The choice depends only on the finished runs, so that a
 * resumed suite run continues where it stopped.
 */
export function nextRun(suite: Suite, attempts: readonly Attempt[], leftMs: number): Job | null {
  const all = jobsOf(suite, attempts);
  const last = all.find((job) => job.part === "after" && needsRun(job));
  const lastMs = last === undefined ? 0 : expectedMs(last.entry, attempts);
  const byStretch = Map.groupBy(attempts, (attempt) => stretchMsOf(attempt, suite));
  const neededMs = ({ entry, ended }: Job): number => {
    // A run that was stretched for another target does not tell how long this one takes.
    const alike = byStretch.get(entry.stretchMs ?? 0) ?? [];
    if (entry.part === "search" && ended.length > 0) return expectedMs(entry, alike);
    if (isRequired(entry) || ended.length > 0) return chargedMs(entry, alike);
    // An optional entry that starts without time for the previous build would make the suite inconclusive.
    const pairMs = comparesPrevious(entry) ? plannedMs(entry, alike) + 2 * SLOW_RUN_EXTRA_MS : 0;
    return Math.max(pairMs, (entry.isOptional ? plannedMs : cautiousMs)(entry, alike));
  };
  const possible = all.filter(
    (job) => job.part !== "after" && (job.entry.mayOverrun === true || neededMs(job) <= leftMs - lastMs),
  );
  const required = possible.filter(({ entry }) => isRequired(entry));
  const next =
    firstOpen(required) ??
    // A search needs one run for a result, so optional entries must not take the time for that.
    required.find(({ ended }) => ended.length === 0) ??
    // Entries that are optional only because of a reduced budget run before those that are always optional.
    firstOpen(possible.filter(({ entry }) => !entry.isOptional)) ??
    firstOpen(possible);
  if (next !== undefined) return needsPrevious(next) ? onPrevious(next, suite) : next;
  return nextSearch(all, possible) ?? (lastMs <= leftMs ? last : undefined) ?? null;
}

/** The jobs that have yet to run, and do so even if the budget is spent. */
export function overrunningJobs(suite: Suite, attempts: readonly Attempt[]): readonly Job[] {
  return jobsOf(suite, attempts).filter((job) => job.entry.mayOverrun === true && needsRun(job));
}

/** Alternates between bug plans and the other searches. If no other search can run, each bug plan runs only once. */
function nextSearch(all: readonly Job[], possible: readonly Job[]): Job | undefined {
  const bugPlans = all.filter(({ entry }) => isBugPlan(entry));
  const searches = all.filter(({ entry }) => entry.kind === "search");
  const leastRun = (jobs: readonly Job[], withoutVerdictMax: number): Job | undefined =>
    jobs
      .filter((job) => possible.includes(job) && job.ended.filter(hasNoVerdict).length < withoutVerdictMax)
      .toSorted((a, b) => a.ended.length - b.ended.length)[0];
  const [bugPlan, search] = [leastRun(bugPlans, 1), leastRun(searches, WITHOUT_VERDICT_MAX)];
  if (search === undefined) return bugPlan?.ended.length === 0 ? bugPlan : undefined;
  const runsOf = (jobs: readonly Job[]): number => sum(jobs.map(({ ended }) => ended.length));
  return runsOf(bugPlans) < BUG_PLANS_PER_TURN * runsOf(searches) ? (bugPlan ?? search) : search;
}

/** The previous build runs right after the target, so that both see similar host conditions. */
function needsPrevious(job: Job): boolean {
  if (job.settingLoss === "needs-previous") return true;
  return pendingRetry(job) === null && compareWithPrevious(job).state === "needs-previous";
}

function onPrevious(job: Job, { against }: Suite): Job {
  assert(against !== null, "a suite that compares with the previous build has one");
  return { ...job, target: against, ended: [], superseded: [], isPrevious: true };
}

/** Retries wait for the other plans, whose time they must not take. By then the host may have recovered, too. */
function firstOpen(jobs: readonly Job[]): Job | undefined {
  const open = jobs.filter(needsRun);
  return open.find((job) => pendingRetry(job) === null) ?? open[0];
}

/** The position of `job` in the suite run, such as "7 of 18". */
export function positionText(suite: Suite, job: Job, attempts: readonly Attempt[]): string {
  if (job.part === "search") return `search, run ${attempts.filter(({ part }) => part === "search").length + 1}`;
  const planned = jobsOf(suite, attempts).filter(({ part }) => part !== "search");
  return `${planned.length - planned.filter(needsRun).length + 1} of ${planned.length}`;
}

/** The estimated duration of the remaining runs, when `leftMs` of the budget is left. A search uses all of it. */
export function expectedRestMs(suite: Suite, attempts: readonly Attempt[], leftMs: number): number {
  const jobs = jobsOf(suite, attempts);
  const allowedMs = Math.max(leftMs, sum(overrunningJobs(suite, attempts).map(({ entry }) => expectedMs(entry, []))));
  if (jobs.some(({ entry }) => entry.kind === "search")) return allowedMs;
  const open = jobs.filter((job) => needsRun(job) || job.ended.length === 0);
  const needsMs = sum(open.map(({ entry, ended }) => (ended.length === 0 ? plannedMs : chargedMs)(entry, attempts)));
  return Math.min(allowedMs, needsMs) + sum(open.map(({ entry }) => entry.stretchMs ?? 0));
}

/**
 * The time that stretched plans have added to the finished runs, which does not count against the budget. Only the
 * first run of a search is exempt, or the suite could take many times its budget.
 */
export function unchargedMs(suite: Suite, attempts: readonly Attempt[]): number {
  const isRepeatedSearch = (run: Attempt): boolean =>
    run.part === "search" &&
    attempts.find(({ part, plan, target }) => part === run.part && plan === run.plan && target === run.target) !== run;
  const uncharged = attempts.filter((run) => stretchMsOf(run, suite) > 0 && !isRepeatedSearch(run));
  return sum(uncharged.map((run) => Math.min(stretchMsOf(run, suite), run.tookMs)));
}

/** How far a run's plan was stretched. The previous build gets the same plan as all targets of the entry. */
function stretchMsOf({ part, plan, target, isPrevious }: Attempt, { entries }: Suite): number {
  const entry = entries.find((one) => one.part === part && one.name === plan && (isPrevious || one.target === target));
  return entry?.stretchMs ?? 0;
}

/**
 * The most that a suite run can take beyond its budget: each stretched entry is measured again on both builds, each
 * comparison that may overrun uses all of its own budget, and every run is retried.
 */
export function overrunMaxMs({ entries }: Suite): number {
  const stretchedMs = 2 * MEASUREMENTS_MAX * sum(entries.map(({ stretchMs = 0 }) => stretchMs));
  const comparedMs = sum(entries.flatMap((entry) => (entry.mayOverrun ? (ownBudgetMs(entry) ?? []) : [])));
  return (1 + WAIVER_LIMITS.retries) * (stretchedMs + comparedMs);
}

/** The part of `expectedMs` that counts against the budget. */
export function chargedMs(entry: PortableEntry, attempts: readonly Attempt[]): number {
  return Math.max(0, expectedMs(entry, attempts) - (entry.stretchMs ?? 0));
}

/** The budget that an entry takes on one target, including one run on the previous build. */
export function plannedMs(entry: PortableEntry, attempts: readonly Attempt[]): number {
  return chargedMs(entry, attempts) * (comparesPrevious(entry) ? 2 : 1);
}

/** Like `plannedMs`, on a slow runner. A comparison or a hunt keeps its own budget there too. */
export function cautiousMs(entry: PortableEntry, attempts: readonly Attempt[]): number {
  return plannedMs(entry, attempts) * (entry.scale.budget === undefined ? SLOW_RUNNER_FACTOR : 1);
}

/** The estimated duration of a run: the longest of its earlier runs, or else what its kind expects. */
export function expectedMs(entry: PortableEntry, attempts: readonly Attempt[]): number {
  // Match the part too: a self-check may have the name of a longer plan of the suite.
  const ofEntry = attempts.filter((one) => one.part === entry.part && one.plan === entry.name);
  // The previous build's first run may include minutes of compiling it.
  const before = ofEntry.filter((one) => !hasNoVerdict(one) && !one.isPrevious);
  if (before.length === 0 || ownBudgetMs(entry) !== null) return entryKind(entry).expectedMs(entry);
  return Math.max(...before.map(({ tookMs }) => tookMs));
}

/** Whether the job needs another run before time is spent on new search seeds. */
function needsRun(job: Job): boolean {
  const { part, ended } = job;
  if (pendingRetry(job) !== null) return true;
  if (part === "search") return needsMeasuringAgain(trialsOf(job).at(-1) ?? []);
  if (part === "before" || part === "after") return ended.length === 0;
  if (part === "mustFail") return !ended.some(detectedBug) && ended.length < SELF_CHECK_RUNS_MAX;
  if (ended.length === 0 || needsMeasuringAgain(ended)) return true;
  const state = job.settingLoss ?? compareWithPrevious(job).state;
  return state === "needs-target" || state === "needs-previous";
}

/**
 * Whether a run must be repeated to confirm a missed threshold. That is done only while the plan has not failed in
 * another way.
 */
export function needsMeasuringAgain(ended: readonly Attempt[]): boolean {
  const isFinal = (one: Attempt): boolean =>
    hasNoVerdict(one) ||
    one.missed.some((text) => hasMissedWidely(one, text)) ||
    lastingEvidence(one).some(({ kind }) => statusOf(kind) === "FAIL");
  return ended.length < MEASUREMENTS_MAX && ended.some(({ missed }) => missed.length > 0) && !ended.some(isFinal);
}

/** Groups the runs of a search by seed: each run, followed by the reruns that measured it again. */
export function trialsOf({ ended }: Job): readonly (readonly Attempt[])[] {
  const trials: Attempt[][] = [];
  for (const one of ended) {
    const last = trials.at(-1);
    if (last?.[0]?.seed === one.seed) last.push(one);
    else trials.push([one]);
  }
  return trials;
}

/** Whether a run of the self-check detected the deliberate bug. */
export function detectedBug({ exitCode }: Attempt): boolean {
  return exitCode === EXIT.safety;
}
