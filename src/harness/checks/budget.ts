/** The steps and time that a search may take, and how independent searches share them fairly. */
import type { VerdictKind } from "../model/verdict.ts";

/** The work that a check may do. It is inconclusive if the budget runs out. */
export interface Budget {
  /** Maximum number of search steps over all partitions. A step takes tens of nanoseconds. */
  readonly steps: number;
  /** Returns true once the time is up. Polled between slices. */
  readonly expired: () => boolean;
}

export const DEFAULT_STEPS: number = 100_000_000;

interface Resumable {
  readonly steps: number;
  run(steps: number): VerdictKind;
}

const FIRST_SLICE = 1 << 14;
/**
 * Maximum steps that one search runs before the next gets its turn. This also bounds the delay until a timeout is
 * noticed.
 */
const SLICE_MAX = 1 << 22;

/**
 * Runs independent searches round-robin, doubling the slice each round, so that one hard partition cannot starve the
 * others and costs at most about four times what it would alone. Returns the verdicts in the order of `searches`.
 */
export function runPartitions(searches: readonly Resumable[], budget: Budget): VerdictKind[] {
  const verdicts: VerdictKind[] = searches.map(() => "unknown");
  let open = searches.map((_, i) => i);
  let left = budget.steps;
  for (let slice = FIRST_SLICE; open.length > 0 && left > 0; slice = Math.min(2 * slice, SLICE_MAX)) {
    const undecided: number[] = [];
    for (const i of open) {
      if (left <= 0 || budget.expired()) return verdicts;
      const search = searches[i] as Resumable;
      const before = search.steps;
      const verdict = search.run(Math.min(slice, left));
      left -= search.steps - before;
      verdicts[i] = verdict;
      if (verdict === "unknown" && search.steps > before) undecided.push(i);
    }
    open = undecided;
  }
  return verdicts;
}
