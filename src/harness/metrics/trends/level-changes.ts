/** Lists where the level of a series changed, as its `BaselineTracker` confirmed it at the time. */
import { BaselineTracker, type MarkedValue } from "./baseline.ts";

/** One value of a series, raised to its metric's floor. */
interface DatedValue extends MarkedValue {
  readonly startedAt: string;
}

/** A confirmed change of a series' level. */
export interface LevelChange {
  /** The index of the first value at the new level. */
  readonly index: number;
  /** The levels, in the metric's unit. */
  readonly before: number;
  readonly after: number;
  /** Whether `before` is a baseline that includes values that may be distorted. */
  readonly isBeforeMarked: boolean;
  /** For a regression, what became of it within its series. Its fix is listed too, as an improvement. */
  readonly state: "unresolved" | "fixed" | "accepted" | "improvement";
}

/**
 * The regressions, fixes and improvements of a series, oldest first. The baseline restarts at each of `restartsMs`,
 * which accepts a regression.
 */
export function levelChanges(
  values: readonly DatedValue[],
  better: "lower" | "higher",
  restartsMs: readonly number[],
): readonly LevelChange[] {
  const restarts = restartsMs.map(
    (sinceMs) => values.filter(({ startedAt }) => Date.parse(startedAt) < sinceMs).length,
  );
  const starts = [...new Set([0, ...restarts])].sort((a, b) => a - b);
  return starts.flatMap((start, i) => {
    const end = starts[i + 1];
    // An acceptance usually names a regression's first value, so the values that confirmed it come after the restart.
    const changes = changesAmong(values.slice(start), better, end === undefined ? null : end - start);
    return changes.map((change) => ({ ...change, index: start + change.index }));
  });
}

/** `acceptedAt` is the index of the next restart. Changes that begin after it belong to the next baseline. */
function changesAmong(
  values: readonly MarkedValue[],
  better: "lower" | "higher",
  acceptedAt: number | null,
): readonly LevelChange[] {
  const tracker = new BaselineTracker(better);
  const changes: LevelChange[] = [];
  let open: LevelChange | null = null;
  for (const [index, { value, isMarked }] of values.entries()) {
    const isPastRestart = acceptedAt !== null && index >= acceptedAt;
    if (isPastRestart && open !== null) break;
    const improvement = tracker.add(value, isMarked);
    if (tracker.regression !== null) {
      const { since, before, isBeforeMarked, after } = tracker.regression;
      open = { index: since, before, isBeforeMarked, after, state: acceptedAt === null ? "unresolved" : "accepted" };
    }
    if (improvement === null) continue;
    if (open !== null) changes.push({ ...open, state: "fixed" });
    open = null;
    changes.push({
      index: improvement.since,
      before: improvement.before,
      isBeforeMarked: improvement.isBeforeMarked,
      after: improvement.after,
      state: "improvement",
    });
  }
  // One good value suspends a regression, which then counts as fixed.
  if (open !== null) changes.push(tracker.regression === null ? { ...open, state: "fixed" } : open);
  return changes.filter(({ index }) => acceptedAt === null || index <= acceptedAt);
}
