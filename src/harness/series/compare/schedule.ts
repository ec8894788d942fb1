/** When a comparison looks at what it has, and what still fits into its time. */

/** What a pair is expected to take until one has been measured. */
export const PAIR_MS = 40_000;
/** Promises and capacities of both builds. */
const PROMISES_MS = 75_000;
const LOOKS = [10, 20, 40] as const;

export const BUDGET_MIN_MS: number = PROMISES_MS + LOOKS[0] * PAIR_MS;
export const BUDGET_MAX_MS: number = 24 * 3_600_000;
/** Why any other budget is refused. */
export const BUDGET_RANGE = "ten pairs of runs are the least that can say anything: a comparison takes 8m to 24h";

/**
 * After how many pairs it is looked: 10, 20 and 40, as far as the budget reaches. Every look may err, so more of them make each less
 * sharp: they are fixed before the first pair.
 */
export function plannedLooks(budgetMs: number): readonly number[] {
  const pairs = Math.floor((budgetMs - PROMISES_MS) / PAIR_MS);
  return LOOKS.filter((look, i) => i === 0 || look <= pairs);
}
