/** Decides what a suite with a `core` still requires when `--budget` gives it less time than its file does. */
import { sum } from "../../../base/sum.ts";
import { cautiousMs } from "../schedule.ts";
import { SELF_CHECKS, type Suite, type SuitePlan } from "../suite.ts";

/**
 * The suite under another budget. The entries that may not fit are chosen now, so that the start can name them, and all
 * others stay required: a build cannot escape an entry by being slow.
 */
export function withBudget(suite: Suite, budgetMs: number): Suite {
  const { entries } = suite;
  if (budgetMs >= suite.budgetMs || !entries.some(({ isCore }) => isCore)) return { ...suite, budgetMs };
  const planned = entries.filter(({ whyUnfit, isBugPlan }) => whyUnfit === undefined && !isBugPlan);
  const isKept = ({ part, isCore }: SuitePlan): boolean => isCore === true || SELF_CHECKS.includes(part);
  const neededMs = (entry: SuitePlan): number => entry.targets.length * cautiousMs(entry, []);
  let leftMs = budgetMs - sum(planned.filter(isKept).map(neededMs));
  const beyond = new Set<SuitePlan>();
  // A search comes first, because the later shards run nothing else.
  const rankOf = ({ part }: SuitePlan): number => (part === "search" ? 0 : 1);
  for (const entry of planned.filter((one) => !isKept(one)).toSorted((a, b) => rankOf(a) - rankOf(b))) {
    if (entry.isOptional || neededMs(entry) > leftMs) beyond.add(entry);
    else leftMs -= neededMs(entry);
  }
  return {
    ...suite,
    budgetMs,
    entries: entries.map((entry) => (beyond.has(entry) ? { ...entry, isBeyondBudget: true } : entry)),
  };
}
