/** Spreads a suite over several machines. */
import type { Shard } from "../../model/suite-run.ts";
import type { Suite } from "./suite.ts";

export const UNSHARDED: Shard = { index: 1, of: 1 };

/** What a machine does of a suite: all of them search and check themselves, and what is timed stays on the first. */
export function shareOf(suite: Suite, { index }: Shard): Suite {
  if (index === 1) return suite;
  return { ...suite, entries: suite.entries.filter(({ part }) => part === "mustFail" || part === "search") };
}
