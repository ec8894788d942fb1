/**
 * Follows the limits of a suite's comparisons from one suite run to the next. A limit that failed is an unresolved
 * regression (`OpenLimit`) until the limit passes or the user accepts the change. Both builds share a host, so a change
 * of host does not matter here.
 */

import { isSameSource } from "../../model/build.ts";
import type { EntryComparison, PairedChange, PairedLimit, SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { changesWith, isPlannedCost, movedCosts } from "./cost-changes.ts";
import { withLatestNames } from "./renames.ts";
import { earlierSuiteRuns, type SeriesRun } from "./standing.ts";
import { canReplace, Successions } from "./successions.ts";

/** For how many suite runs a missing comparison is remembered. A comparison that was removed never passes again. */
const LEFT_OUT_RUNS = 30;

/** The result of one limit in one suite run. */
export interface LimitPoint {
  readonly suiteRun: SeriesRun;
  readonly run: SuiteEntry;
  readonly comparison: EntryComparison;
  readonly change: PairedChange;
}

/** A regression against the previous build that is neither fixed nor accepted. */
export interface OpenLimit {
  /** The entry in the current suite run. */
  readonly run: SuiteEntry;
  /** Its result for the limit, which is a failure or undecided. Null if it did not measure the metric. */
  readonly current: PairedChange | null;
  /** The last pass before `firstBad`. Null if there was none, so that only the previous build is known to be good. */
  readonly lastGood: LimitPoint | null;
  readonly firstBad: LimitPoint;
  readonly lastBad: LimitPoint;
}

interface LimitState {
  readonly lastGood: LimitPoint | null;
  readonly bad: Pick<OpenLimit, "firstBad" | "lastBad"> | null;
}

/** Whether two comparisons have the same previous build, even if it was compiled again or has another path. */
export function isSamePin(a: EntryComparison, b: EntryComparison): boolean {
  return isSameSource(a.pinned.build, b.pinned.build);
}

/** Whether the change `share` is worse than `than`, in the direction of `limit`. */
export function isWorse(share: number, than: number, limit: PairedLimit): boolean {
  return limit.share > 0 ? share > than : share < than;
}

/** The unresolved regressions of `current`'s entries, largest first. `history` has all suite runs of its directory. */
export function openLimitsOf(current: SeriesRun, history: readonly SuiteRun[]): readonly OpenLimit[] {
  const compared = comparedIn(current);
  if (compared.length === 0) return [];
  const suiteRuns = withLatestNames([...earlierSuiteRuns(current, history), current]);
  const successions = new Successions(suiteRuns);
  const open = compared.flatMap((run) => {
    const targets = successions.targetsOver(suiteRuns, { suite: current.suite, plan: run.plan, target: run.target });
    const comparisons = suiteRuns.flatMap((suiteRun, index) => {
      const entry = suiteRun.runs.find(({ plan, target }) => plan === run.plan && target === targets[index]);
      return entry?.comparison === undefined ? [] : [{ suiteRun, run: entry, comparison: entry.comparison }];
    });
    const measured = run.comparison?.changes.filter(({ pairs }) => pairs > 0);
    const measuredByKey = new Map(measured?.map((change) => [keyOf(change), change]));
    return [...replay(comparisons)].flatMap(([key, { lastGood, bad }]) =>
      bad === null ? [] : [{ run, current: measuredByKey.get(key) ?? null, lastGood, ...bad }],
    );
  });
  const size = ({ lastBad }: OpenLimit): number => Math.abs(Math.log1p(lastBad.change.change));
  return open.sort((a, b) => size(b) - size(a));
}

/**
 * The unresolved regressions of the comparisons that `current` lacks although it tests their target, as without
 * `--against`. Each is as the last suite run with its entry left it.
 */
export function leftOutLimitsOf(current: SeriesRun, history: readonly SuiteRun[]): readonly OpenLimit[] {
  const recent = withLatestNames([...earlierSuiteRuns(current, history).slice(-LEFT_OUT_RUNS), current]);
  const isSameTarget = (a: SuiteEntry, b: SuiteEntry): boolean =>
    a.target === b.target || canReplace(a.target, b.target);
  const later = [...comparedIn(current)];
  const open: OpenLimit[] = [];
  for (const suiteRun of recent.slice(0, -1).reverse()) {
    const leftOut = comparedIn(suiteRun)
      .filter((run) => current.runs.some((one) => isSameTarget(one, run)))
      .filter((run) => !later.some((one) => one.plan === run.plan && isSameTarget(one, run)));
    if (leftOut.length === 0) continue;
    open.push(...openLimitsOf(suiteRun, history).filter(({ run }) => leftOut.includes(run)));
    later.push(...leftOut);
  }
  return open.map((one) => ({ ...one, current: null }));
}

/** An entry that was timed on a shared node decides nothing. */
function comparedIn({ runs }: SeriesRun): readonly SuiteEntry[] {
  return runs.filter((run) => run.part === "compare" && run.noisyFigures === undefined);
}

/** The state of each limit after one entry's comparisons, which are oldest first. */
function replay(comparisons: readonly Omit<LimitPoint, "change">[]): ReadonlyMap<string, LimitState> {
  const latest = comparisons.at(-1);
  if (latest === undefined) return new Map();
  const followed = movedCosts(comparisons.map(({ comparison }) => comparison));
  const latestLimits = new Map(changesWith(latest.comparison, followed).map((change) => [keyOf(change), change.limit]));
  let states = new Map<string, LimitState>();
  for (const one of comparisons) {
    const changes = changesWith(one.comparison, followed);
    // Naming another previous build accepts every change. Returning to the earlier build undoes that.
    if (!isSamePin(one.comparison, latest.comparison)) continue;
    if (changes.length === 0 && one.comparison.costs === undefined) continue;
    // A limit that the suite no longer has is dropped here. A cost that was only not measured keeps its state.
    const before = states;
    states = new Map([...before].filter(([, state]) => isOfPlannedCost(state, one.comparison)));
    for (const change of changes) {
      const key = keyOf(change);
      states.set(key, next({ ...one, change }, latestLimits.get(key) ?? change.limit, before.get(key)));
    }
  }
  return states;
}

function isOfPlannedCost({ lastGood, bad }: LimitState, comparison: EntryComparison): boolean {
  const point = bad?.lastBad ?? lastGood;
  return point !== null && isPlannedCost(comparison, point.change.metric);
}

/**
 * The limit's state after `point`. A change that passed only under a wider limit than `latestLimit` no longer counts as
 * good or accepted.
 */
function next(
  point: LimitPoint,
  latestLimit: PairedLimit,
  state: LimitState = { lastGood: null, bad: null },
): LimitState {
  const { status, change, limit } = point.change;
  const wasWider = isWorse(limit.share, latestLimit.share, limit);
  const { lastGood, bad } = withAcceptance(state, wasWider ? latestLimit : limit);
  if (status === "PASS") {
    if (!wasWider || !isWorse(change, latestLimit.share, limit)) return { lastGood: point, bad: null };
    const isStillBad = bad !== null && isWorse(change, bad.lastBad.change.limit.share, limit);
    return { lastGood, bad: isStillBad ? bad : null };
  }
  if (status === "INCONCLUSIVE") return { lastGood, bad };
  return { lastGood, bad: { firstBad: bad?.firstBad ?? point, lastBad: point } };
}

/** A limit that was raised beyond the last failure accepts that build, whatever the next comparison can decide. */
function withAcceptance(state: LimitState, limit: PairedLimit): LimitState {
  if (state.bad === null) return state;
  const { lastBad } = state.bad;
  return isWorse(limit.share, lastBad.change.change, limit) ? { lastGood: lastBad, bad: null } : state;
}

/** A metric can have a percentage and a factor, which are decided separately. */
function keyOf({ metric, limit }: PairedChange): string {
  return `${metric} ${limit.factor === undefined ? "%" : "x"}`;
}
