/** The strategy of `faultline hunt`: how the budget is split between running random plans and shrinking failures. */
import type { Series } from "../../run/series.ts";
import type { ShrunkPlan } from "../shrink/shrink.ts";
import { type Anomaly, type Failure, failureName, failureText } from "../trials/failure.ts";
import type { TrialRecord } from "../trials/trial.ts";

interface HuntOptions {
  readonly plansMax: number;
  /** Generates and runs the plan with this index, counted from 0. */
  readonly run: (index: number) => Promise<TrialRecord>;
  /** Shrinks a violation or a crash, and starts no run after `budgetMs`. Returns null if it did not recur. */
  readonly shrink: (found: TrialRecord, failure: Failure, budgetMs: number) => Promise<ShrunkPlan | null>;
  /** Deletes the folder of a run, once enough runs with the same failure have been kept. */
  readonly discard: (found: TrialRecord) => void;
  /** Whether to leave the runs' results out of the progress log. Default: false. */
  readonly isQuiet?: boolean;
}

/**
 * Runs that failed in the same way: grouped by their first violation or crash, or else by their first anomaly. One that
 * no earlier run had takes precedence, so that a frequent bug does not hide a rare one.
 */
export interface FailureGroup {
  readonly failure: Failure | Anomaly;
  readonly count: number;
  readonly first: TrialRecord;
  readonly shrunk: ShrunkPlan | null;
}

export interface HuntResult {
  readonly plans: number;
  /** The number of runs that passed every check, with every fault verified. */
  readonly passed: number;
  readonly kinds: readonly FailureGroup[];
  /**
   * The checks that had nothing to check in most of their runs, so that the hunt says little about their guarantees.
   */
  readonly idle: readonly string[];
}

/** The share of the budget that is reserved for shrinking, once there is a failure to shrink. */
const SHRINKING_SHARE = 0.4;
/** The number of folders kept for each failure. A week on a buggy store would otherwise fill any disk. */
const KEPT_PER_FAILURE = 10;

/** Counts a hunt's runs, groups those that failed, and logs each result that needs attention. */
export class HuntTally {
  plans = 0;
  passed = 0;
  /** By `failureName`, as is `#seen`. */
  readonly groups: Map<string, Omit<FailureGroup, "shrunk">> = new Map();
  readonly #seen = new Set<string>();
  readonly #log: (text: string) => void;
  /**
   * For each check: the number of runs in which it had nothing to check, minus the number in which it had something.
   */
  readonly #idleness = new Map<string, number>();

  constructor(log: (text: string) => void) {
    this.#log = log;
  }

  get idle(): HuntResult["idle"] {
    return [...this.#idleness].flatMap(([check, more]) => (more > 0 ? [check] : []));
  }

  /** Whether `one` failed in a way of which too few folders have been kept. */
  keepsFolderOf(one: TrialRecord): boolean {
    const failure = this.#failureOf(one);
    return failure !== undefined && (this.groups.get(failureName(failure))?.count ?? 0) < KEPT_PER_FAILURE;
  }

  /** Counts a run, and returns whether its folder is to be kept. */
  add(one: TrialRecord): boolean {
    const { name, checks } = one.plan;
    this.plans++;
    if (one.status === "PASS") this.passed++;
    for (const text of one.unproven) this.#log(`${name}: ${text}`);
    if (one.idle.length > 0) this.#log(`${name}: nothing to check for ${one.idle.join(", ")}`);
    for (const check of checks)
      this.#idleness.set(check, (this.#idleness.get(check) ?? 0) + (one.idle.includes(check) ? 1 : -1));
    const failures = [...one.failures, ...one.anomalies];
    const failure = this.#failureOf(one);
    if (failure === undefined) return false;
    const isKept = this.keepsFolderOf(one);
    for (const each of failures) this.#seen.add(failureName(each));
    const group = this.groups.get(failureName(failure)) ?? { failure, count: 0, first: one };
    this.groups.set(failureName(failure), { ...group, count: group.count + 1 });
    const where = isKept && one.folder !== "" ? `: ${one.folder}` : "";
    this.#log(`${name}: ${failures.map(failureText).join(", ")}${group.count === 0 ? " (new)" : ""}${where}`);
    return isKept;
  }

  #failureOf({ failures, anomalies }: TrialRecord): Failure | Anomaly | undefined {
    return failures.find((each) => !this.#seen.has(failureName(each))) ?? failures[0] ?? anomalies[0];
  }
}

/**
 * Runs random plans one after the other, groups the failed runs, and shrinks the first run of
 * each group. Rejects as `options.run` does.
 */
export async function hunt(series: Series, options: HuntOptions): Promise<HuntResult> {
  const tally = new HuntTally((text) => (options.isQuiet === true ? undefined : series.context.progress.log(text)));
  const shrinkable = (): number => [...tally.groups.values()].filter(({ failure }) => isShrinkable(failure)).length;
  const reserveMs = (): number => (shrinkable() > 0 ? series.budgetMs * SHRINKING_SHARE : 0);
  for (const index of series.steps(options.plansMax, reserveMs)) {
    const one = await options.run(index);
    if (!tally.add(one) && one.failures.length + one.anomalies.length > 0) options.discard(one);
  }
  const kinds: FailureGroup[] = [];
  let toShrink = shrinkable();
  for (const { failure, first, count } of tally.groups.values()) {
    const budgetMs = series.leftMs / toShrink;
    if (isShrinkable(failure)) toShrink--;
    const hasTime = !series.isInterrupted && budgetMs > 0;
    const shrunk = isShrinkable(failure) && hasTime ? await options.shrink(first, failure, budgetMs) : null;
    kinds.push({ failure, count, first, shrunk });
  }
  return { plans: tally.plans, passed: tally.passed, kinds, idle: tally.idle };
}

/** Only violations and crashes can be shrunk, because the search has to recognize them again. */
function isShrinkable(one: Failure | Anomaly): one is Failure {
  return one.kind === "violation" || one.kind === "crash";
}
