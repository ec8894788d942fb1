/** The strategy of `faultline hunt`: how the budget is split between running random plans and shrinking failures. */
import type { Evidence } from "../../model/outcome.ts";
import type { SeriesRun } from "../../model/series.ts";
import { WAIVER_LIMITS, waive } from "../../model/waivers.ts";
import type { Series } from "../../run/series/series.ts";
import type { ShrunkPlan } from "../shrink/shrink.ts";
import { type Anomaly, type Failure, failureKey, failureText, includesFailure } from "../trials/failure.ts";
import { RunTally } from "../trials/tally.ts";
import type { TrialRecord } from "../trials/trial.ts";
import type { Findings } from "./findings.ts";

interface HuntOptions {
  readonly plansMax: number;
  /** A run without faults that came before the random plans. It counts as a plan only if it failed. Default: none. */
  readonly baseline?: TrialRecord | undefined;
  /** Returns the control runs in which a member has crashed since the last call. Each counts as a further plan. */
  readonly takeCrashedControls?: () => readonly TrialRecord[];
  /** Generates and runs the plan with this index, counted from 0. */
  readonly run: (index: number) => Promise<TrialRecord>;
  /** Shrinks a violation or a crash, and returns null if it did not recur. Null if nothing is to be shrunk. */
  readonly shrink: ((found: TrialRecord, failure: Failure, budgetMs: number) => Promise<ShrunkPlan | null>) | null;
  readonly findings: Findings;
  /** Called after each run has been added to `findings`. */
  readonly counted?: () => void;
  /** Deletes the folder of a run, once enough runs with the same failure have been kept. */
  readonly discard: (found: TrialRecord) => void;
  /** Whether to leave the runs' results out of the progress log. Default: false. */
  readonly isQuiet?: boolean;
}

/** The runs that had one failure. A run is in the group of each of its violations, crashes and anomalies. */
export interface FailureGroup {
  readonly failure: Failure | Anomaly;
  readonly count: number;
  readonly first: TrialRecord;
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
  /** The new ones first, and then in the order in which they were found. */
  readonly kinds: readonly FailureGroup[];
  /**
   * The checks that had nothing to check in most of their runs, so that the hunt says little about their guarantees.
   */
  readonly idle: readonly string[];
  /** The evidence of all runs. */
  readonly runs: readonly SeriesRun[];
}

/** The time that is reserved for shrinking each failure, and the share of the budget for all of them together. */
const SHRINK_MS = 5 * 60_000;
const SHRINKING_SHARE = 0.3;
/** The number of folders kept for each failure. A week on a buggy store would otherwise fill any disk. */
const KEPT_PER_FAILURE = 3;

/** Counts a hunt's runs, groups those that failed, and logs each result that needs attention. */
export class HuntTally {
  readonly #counts = { plans: 0, passed: 0, partial: 0, failed: 0 };
  /** By `failureKey`. */
  readonly #groups = new Map<string, FailureGroup>();
  readonly #runs = new RunTally();
  readonly #findings: Findings;
  readonly #log: (text: string) => void;
  /** For each check: the number of runs in which it had nothing to check, minus the number that is allowed. */
  readonly #idleness = new Map<string, number>();

  /** Each run is added to `findings` too. */
  constructor(findings: Findings, log: (text: string) => void) {
    this.#findings = findings;
    this.#log = log;
  }

  get result(): HuntResult {
    const kinds = [...this.#groups.values()].sort((a, b) => Number(b.isNew) - Number(a.isNew));
    const idle = [...this.#idleness].flatMap(([check, excess]) => (excess > 0 ? [check] : []));
    return { ...this.#counts, kinds, idle, runs: this.#runs.runs };
  }

  /** Whether `one` failed in a way of which too few folders have been kept. */
  keepsFolderOf(one: TrialRecord): boolean {
    return foundIn(one).some((each) => (this.#groups.get(failureKey(each))?.count ?? 0) < KEPT_PER_FAILURE);
  }

  /** Counts a run that ended `elapsedMs` into the hunt, and returns whether its folder is to be kept. */
  add(one: TrialRecord, elapsedMs: number): boolean {
    const { name, checks } = one.plan;
    const [found, isKept] = [foundIn(one), this.keepsFolderOf(one)];
    this.#counts.plans++;
    if (one.status === "PASS") this.#counts.passed++;
    else if (found.length > 0) this.#counts.failed += Number(!found.every(isExpected));
    else if (one.unproven.length > 0 && isMostlyExercised(one)) this.#counts.partial++;
    this.#runs.add(evidenceIn(one));
    for (const text of one.unproven) this.#log(`${name}: ${text}`);
    if (one.idle.length > 0) this.#log(`${name}: nothing to check for ${one.idle.join(", ")}`);
    for (const check of checks) {
      const excess = Number(one.idle.includes(check)) - WAIVER_LIMITS.partialShare;
      this.#idleness.set(check, (this.#idleness.get(check) ?? 0) + excess);
    }
    this.#findings.add(one.plan, found);
    const texts = found.map((failure) => {
      const [isNew, foundAfterMs] = [this.#findings.isNew(failure), Math.round(elapsedMs)];
      const group = this.#groups.get(failureKey(failure)) ?? {
        failure,
        count: 0,
        first: one,
        isNew,
        foundAfterMs,
        shrunk: null,
      };
      this.#groups.set(failureKey(failure), { ...group, count: group.count + 1 });
      return `${failureText(failure)}${isNew && group.count === 0 ? " (new)" : ""}`;
    });
    if (texts.length > 0)
      this.#log(`${name}: ${texts.join("; ")}${isKept && one.folder !== "" ? `: ${one.folder}` : ""}`);
    return isKept;
  }
}

/** Overlapping faults can leave no time to serve requests. The recovery probe still finds a store that hangs. */
function isExpected(one: Failure | Anomaly): boolean {
  return one.kind === "inconclusive" && one.cause === "unresponsive";
}

function isMostlyExercised({ plan, unproven, anomalies }: TrialRecord): boolean {
  return unproven.length <= plan.faults.length * WAIVER_LIMITS.partialShare && !anomalies.some(isExpected);
}

function evidenceIn(run: TrialRecord): readonly Evidence[] {
  return run.evidence.map((evidence) => ({
    ...(isMostlyExercised(run) ? waive("partial-run", evidence) : evidence),
    details: [`first    ${run.plan.name}`, ...(evidence.details ?? [])],
  }));
}

function foundIn({ failures, anomalies }: TrialRecord): readonly (Failure | Anomaly)[] {
  return [...failures, ...anomalies];
}

/** Runs random plans, groups the failed runs, and shrinks those with a new failure. Rejects as `options.run` does. */
export async function hunt(series: Series, options: HuntOptions): Promise<HuntResult> {
  const { baseline, findings, shrink, isQuiet = false } = options;
  const tally = new HuntTally(findings, (text) => (isQuiet ? undefined : series.context.progress.log(text)));
  const due = (): readonly ShrinkableGroup[] => (shrink === null ? [] : dueForShrinking(tally.result.kinds));
  const reserveMs = (): number => Math.min(due().length * SHRINK_MS, series.budgetMs * SHRINKING_SHARE);
  const steps = series.steps(options.plansMax, reserveMs);
  const count = (record: TrialRecord): void => {
    if (!tally.add(record, series.elapsedMs) && foundIn(record).length > 0) options.discard(record);
    options.counted?.();
  };
  const runPlan = async (index: number): Promise<void> => {
    count(await options.run(index));
    for (const control of options.takeCrashedControls?.() ?? []) count(control);
  };
  if (baseline?.status === "FAIL") count(baseline);
  else if (baseline !== undefined) options.discard(baseline);
  await series.sideBySide(() => {
    const step = steps.next();
    return step.done === true ? null : runPlan(step.value);
  });
  const shrunk = new Map<FailureGroup, ShrunkPlan | null>();
  for (const [i, group] of due().entries()) {
    if (shrink === null || series.isInterrupted || series.leftMs <= 0) break;
    // A few plans that are small are worth more than many whose search has just begun.
    const budgetMs = Math.max(series.leftMs / (due().length - i), Math.min(series.leftMs, SHRINK_MS));
    shrunk.set(group, await shrink(group.first, group.failure, budgetMs));
  }
  const { result } = tally;
  return { ...result, kinds: result.kinds.map((group) => ({ ...group, shrunk: shrunk.get(group) ?? null })) };
}

type ShrinkableGroup = FailureGroup & { readonly failure: Failure };

/** The first new failure of each run, since its others mostly follow from that one. One shape of each is enough. */
function dueForShrinking(groups: readonly FailureGroup[]): readonly ShrinkableGroup[] {
  const fresh = groups.filter((group): group is ShrinkableGroup => group.isNew && isShrinkable(group.failure));
  return fresh.filter(({ first, failure }, i) =>
    fresh.slice(0, i).every((earlier) => earlier.first !== first && !includesFailure([earlier.failure], failure)),
  );
}

/** Only violations and crashes can be shrunk, because the search has to recognize them again. */
function isShrinkable(one: Failure | Anomaly): one is Failure {
  return one.kind === "violation" || one.kind === "crash";
}
