/** Decides what a suite still requires when `--budget` gives it less time than its file does. */
import { sum } from "../../../base/sum.ts";
import { type Entry, type EntryGroup, entryGroups, isBugPlan, type Part } from "../entry.ts";
import { isSelfCheck } from "../kinds/catalogue.ts";
import { cautiousMs } from "../schedule.ts";
import type { Suite } from "../suite.ts";

/**
 * The parts whose time is reserved right after the core's, in this order: `compare`, because nothing else detects a
 * slower build, and `search`, because the later shards run nothing else.
 */
const RESERVED_FIRST: readonly Part[] = ["compare", "search"];

/**
 * The suite under another budget. The entries that may not fit are chosen now, so that the start can name them, and all
 * others stay required: a build cannot escape an entry by being slow.
 */
export function withBudget(suite: Suite, budgetMs: number): Suite {
  if (budgetMs >= suite.budgetMs) return { ...suite, budgetMs };
  // The user has asked for less time, so no comparison may take more.
  const entries = suite.entries.map(({ mayOverrun: _, ...entry }): Entry => entry);
  if (!entries.some(({ isCore }) => isCore)) return { ...suite, budgetMs, entries };
  const planned = entryGroups(entries.filter((entry) => entry.whyUnfit === undefined && !isBugPlan(entry)));
  const isKept = ([entry]: EntryGroup): boolean => entry.isCore === true || isSelfCheck(entry);
  const neededMs = (group: EntryGroup): number => sum(group.map((entry) => cautiousMs(entry, [])));
  let leftMs = budgetMs - sum(planned.filter(isKept).map(neededMs));
  const beyond = new Set<Entry>();
  for (const group of planned.filter((one) => !isKept(one)).toSorted((a, b) => rankOf(a) - rankOf(b))) {
    if (!group[0].isOptional && neededMs(group) <= leftMs) leftMs -= neededMs(group);
    else for (const entry of group) beyond.add(entry);
  }
  return {
    ...suite,
    budgetMs,
    entries: entries.map((entry) => (beyond.has(entry) ? { ...entry, isBeyondBudget: true } : entry)),
  };
}

function rankOf([{ part }]: EntryGroup): number {
  return RESERVED_FIRST.includes(part) ? RESERVED_FIRST.indexOf(part) : RESERVED_FIRST.length;
}
