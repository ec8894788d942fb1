/** The seed and the command line of each run of a suite. */

import { namedPrng } from "../../../base/named-prng.ts";
import { isExternal } from "../../model/plan.ts";
import type { Shard } from "../../model/suite-run.ts";
import { isGranted } from "../access.ts";
import type { Attempt } from "../attempt.ts";
import { comparesPrevious, type PortableEntry } from "../entry.ts";
import { entryKind } from "../kinds/catalogue.ts";
import type { RunOptions } from "../kinds/kind.ts";
import { type Job, needsMeasuringAgain, trialsOf } from "../schedule.ts";
import type { Suite } from "../suite.ts";
import { pendingRetry } from "./retries.ts";

/** Seeds have at most six digits, so that they are easy to copy. */
const SEED_BOUND = 1_000_000;

/**
 * The seed of a plan's next run. It differs from run to run but is the same on every target, so that all targets get
 * the same load. Shards take turns in one sequence of search seeds.
 */
export function seedOf(suiteSeed: number, job: Job, { index, of }: Shard): number {
  const stalled = pendingRetry(job);
  if (stalled !== null) return stalled.seed;
  const { part, entry, ended } = job;
  const trials = trialsOf(job);
  const last = trials.at(-1) ?? [];
  // The seed of a `search` run decides its faults, so a missed threshold is measured again with the same seed.
  if (part === "search" && needsMeasuringAgain(last)) return (last[0] as Attempt).seed;
  // Runs are compared with those of the previous build interval by interval, so they all need the same faults.
  const ofPlan = comparesPrevious(entry) ? 0 : ended.length;
  const position = part === "search" ? trials.length * of + index - 1 : ofPlan;
  return namedPrng(suiteSeed, `${part} ${entry.name} ${position}`).below(SEED_BOUND);
}

/** The command-line arguments of a run, without the program itself. */
export function argumentsOf(
  { entry, target, isPrevious }: Pick<Job<PortableEntry>, "entry" | "target" | "isPrevious">,
  suite: RunOptions & Pick<Suite, "access">,
  seed: number,
): readonly string[] {
  const { access } = suite;
  const run = { ...suite, target, isPrevious: isPrevious === true, isExternal: isExternal(entry.plan.target), seed };
  return [...entryKind(entry).arguments(entry, run), ...(isGranted(access, entry, target) ? access.arguments : [])];
}
