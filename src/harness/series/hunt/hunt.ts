/** The strategy of `faultline hunt`: how the budget is split between running random plans and shrinking failures. */
import type { Series } from "../series.ts";
import type { ShrunkPlan } from "../shrink/shrink.ts";
import { type Failure, failureText } from "../trials/failure.ts";
import type { TrialRecord } from "../trials/trial.ts";

export interface HuntOptions {
  readonly plansMax: number;
  /** Generates and runs the plan with this index, counted from 0. */
  readonly run: (index: number) => Promise<TrialRecord>;
  /** Shrinks a violation or a crash, and returns soon after `stopped` is true. Returns null if it did not recur. */
  readonly shrink: (found: TrialRecord, failure: Failure, stopped: () => boolean) => Promise<ShrunkPlan | null>;
  /** Deletes the folder of a run, once enough runs with the same failure have been kept. */
  readonly discard: (found: TrialRecord) => void;
}

/**
 * Runs that failed in the same way: grouped by their first violation or crash, or else by their first anomaly. One that
 * no earlier run had takes precedence, so that a frequent bug does not hide a rare one.
 */
export interface FailureGroup {
  readonly failure: Failure;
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

/**
 * Runs random plans one after the other, groups the failed runs, and shrinks the first run of
 * each group. Rejects as `options.run` does.
 */
export async function hunt(series: Series, options: HuntOptions): Promise<HuntResult> {
  const log = (text: string): void => series.context.progress.log(text);
  const found = new Map<Failure, Pick<FailureGroup, "first" | "count">>();
  /**
   * For each check: the number of runs in which it had nothing to check, minus the number in which it had something.
   */
  const idleness = new Map<string, number>();
  const seen = new Set<Failure>();
  let [plans, passed] = [0, 0];
  // Only violations and crashes can be shrunk, because the search has to recognize them again.
  let toShrink = 0;
  const reserveMs = (): number => (toShrink > 0 ? series.budgetMs * SHRINKING_SHARE : 0);
  for (const index of series.steps(options.plansMax, reserveMs)) {
    const one = await options.run(index);
    plans++;
    if (one.passed) passed++;
    for (const text of one.unproven) log(`${one.plan.name}: ${text}`);
    if (one.idle.length > 0) log(`${one.plan.name}: nothing to check for ${one.idle.join(", ")}`);
    for (const check of one.plan.checks)
      idleness.set(check, (idleness.get(check) ?? 0) + (one.idle.includes(check) ? 1 : -1));
    const failures = [...one.broken, ...one.odd];
    const failure = one.broken.find((each) => !seen.has(each)) ?? failures[0];
    if (failure === undefined) continue;
    for (const each of failures) seen.add(each);
    const { first = one, count = 0 } = found.get(failure) ?? {};
    found.set(failure, { first, count: count + 1 });
    if (count === 0 && one.broken.includes(failure)) toShrink++;
    const isKept = count < KEPT_PER_FAILURE;
    if (!isKept) options.discard(one);
    log(
      `${one.plan.name}: ${failures.map(failureText).join(", ")}${count === 0 ? " (new)" : ""}${isKept ? `: ${one.folder}` : ""}`,
    );
  }
  const kinds: FailureGroup[] = [];
  for (const [failure, { first, count }] of found) {
    const { leftMs, elapsedMs } = series;
    const isBroken = first.broken.includes(failure);
    const untilMs = elapsedMs + leftMs / toShrink;
    if (isBroken) toShrink--;
    const stopped = (): boolean => series.isInterrupted || series.elapsedMs >= untilMs;
    const shrunk = isBroken && !stopped() ? await options.shrink(first, failure, stopped) : null;
    kinds.push({ failure, count, first, shrunk });
  }
  const idle = [...idleness].flatMap(([check, more]) => (more > 0 ? [check] : []));
  return { plans, passed, kinds, idle };
}
