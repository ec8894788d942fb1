/** Spreads a suite over several machines. */
import type { Shard } from "../../model/suite-run.ts";
import type { Suite } from "./suite.ts";

export const ALONE: Shard = { index: 1, of: 1 };

const SHARDS_MAX = 1000;

/** "2/3"; null when it is no such thing. */
export function parseShard(text: string): Shard | null {
  const match = /^(\d{1,4})\/(\d{1,4})$/.exec(text);
  if (match === null) return null;
  const [index, of] = [Number(match[1]), Number(match[2])];
  return index >= 1 && index <= of && of <= SHARDS_MAX ? { index, of } : null;
}

/** What a machine does of a suite: all of them search and check themselves, and what is timed stays on the first. */
export function shareOf(suite: Suite, { index }: Shard): Suite {
  if (index === 1) return suite;
  return { ...suite, entries: suite.entries.filter(({ part }) => part === "mustFail" || part === "search") };
}
