/** Spreads a suite over several machines. */
import type { Shard } from "../../model/suite-run.ts";
import type { Suite } from "../suite.ts";

export const UNSHARDED: Shard = { index: 1, of: 1 };

/** The part of a suite that one shard runs. Every shard runs `mustFail` and `search`; only the first runs the rest. */
export function shareOf(suite: Suite, { index }: Shard): Suite {
  if (index === 1) return suite;
  const entries = suite.entries.filter(({ part }) => part === "mustFail" || part === "search");
  // The first shard may decide the thresholds and metrics of the whole suite.
  return { ...suite, entries, requests: [] };
}
