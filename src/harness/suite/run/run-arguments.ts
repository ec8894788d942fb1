/** The seed and the command line of each run of a suite. */

import { namedPrng } from "../../../base/named-prng.ts";
import { refersToBaseline } from "../../metrics/thresholds.ts";
import type { Shard } from "../../model/suite-run.ts";
import type { BisectEnds } from "../../targets/bisect-ends.ts";
import type { Attempt } from "../attempt.ts";
import { type Job, needsMeasuringAgain, trialsOf } from "../schedule.ts";
import { type PlanSettings, SELF_CHECKS, type Suite } from "../suite.ts";
import { pendingRetry } from "./retries.ts";

/** Seeds have at most six digits, so that they are easy to copy. */
const SEED_BOUND = 1_000_000;
/** Other requests would show an accepted change in further calls and fields, and fail the gate at random. */
const DIFFERENTIAL_SEED = 1;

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
  const ofPlan = entry.comparesPrevious ? 0 : ended.length;
  const position = part === "search" ? trials.length * of + index - 1 : ofPlan;
  return namedPrng(suiteSeed, `${part} ${entry.name} ${position}`).below(SEED_BOUND);
}

/** The command-line arguments of a run, without the program itself. */
export function argumentsOf(
  { part, entry, target, isPrevious }: Pick<Job<PlanSettings>, "part" | "entry" | "target" | "isPrevious">,
  { against, label, runtime, pluginArguments }: Pick<Suite, "against" | "label" | "runtime" | "pluginArguments">,
  seed: number,
): readonly string[] {
  if (part === "conformance")
    return [
      ...["conformance", "--target", target],
      ...(against === null ? [] : ["--against", against]),
      ...(entry.conformance?.gateway ? ["--gateway"] : []),
      ...(entry.conformance?.duration === undefined ? [] : ["--duration", `${entry.conformance.duration / 1000}s`]),
      ...(entry.conformance?.differential ? ["--differential", "--seed", String(DIFFERENTIAL_SEED)] : []),
      ...(runtime === undefined ? [] : ["--runtime", runtime]),
      // It reads no plan, so there is nothing to trust.
      ...pluginArguments.filter((word) => word !== "--trust"),
    ];
  return [
    ...subcommand(part, entry.argument, target, against ?? ""),
    ...(runtime === undefined ? [] : ["--runtime", runtime]),
    ...Object.entries(entry.scale).flatMap(([name, value]) => [`--${name}`, String(value)]),
    ...entry.set.flatMap((text) => ["--set", text]),
    ...entry.thresholds.flatMap((text) => (isPrevious || refersToBaseline(text) ? [] : ["--threshold", text])),
    ...(entry.includeKnownBugs ? ["--include-known-bugs"] : []),
    ...(entry.keepFaults ? ["--keep-faults"] : []),
    ...entry.limits.flatMap((text) => ["--limit", text]),
    ...(label === null || isPrevious || SELF_CHECKS.includes(part) || part === "hunts" ? [] : ["--label", label]),
    ...pluginArguments,
    "--seed",
    String(seed),
  ];
}

/** The arguments that bisect a comparison's builds under the same load, except for `--limit`. */
export function bisectArguments(
  entry: PlanSettings,
  { good, bad }: BisectEnds,
  { runtime, pluginArguments }: Pick<Suite, "runtime" | "pluginArguments">,
): readonly string[] {
  return [
    ...["bisect", entry.argument, "--good", good, "--bad", bad],
    ...(runtime === undefined ? [] : ["--runtime", runtime]),
    ...entry.set.flatMap((text) => ["--set", text]),
    ...(entry.keepFaults ? ["--keep-faults"] : []),
    ...pluginArguments,
  ];
}

function subcommand(part: Job["part"], plan: string, target: string, against: string): readonly string[] {
  if (part === "compare") return ["compare", against, target, "--plan", plan];
  if (part === "hunts") return ["hunt", "--target", target, ...(plan === "" ? [] : ["--plan", plan])];
  if (part === "upgrades") return ["run", plan, "--target", against, "--upgrade-to", target];
  return ["run", plan, "--target", target];
}
