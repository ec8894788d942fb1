/** Combines the shards of a suite run, and checks that they are all of them and belong together. */
import { type BuildIdentity, buildText, isSameBuild } from "../../model/build.ts";
import type { Evidence } from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { historyEvidence } from "./against-history.ts";
import { joinAlike } from "./history-lines.ts";
import { type DecidedNight, decideNight } from "./outcome.ts";

/** The last suite run in one folder of reports. */
export interface ShardResult {
  /** As the user named it. */
  readonly folder: string;
  readonly night: SuiteRun;
  /** A later suite run in that folder that never ended; null where there is none. */
  readonly unfinished: string | null;
}

export interface MergeContext {
  /** The name of the merged suite run. */
  readonly name: string;
  readonly now: Date;
  /** How long ago a shard may have ended. */
  readonly maxAgeMs: number;
  /** What the merged run's metrics are compared with. */
  readonly history: readonly SuiteRun[];
}

const HOUR_MS = 3_600_000;

/**
 * One suite run of one or more shards, in any order. A shard that is missing, duplicated, stale or of another suite file
 * or build makes it inconclusive; the failures that any shard found count all the same.
 */
export function mergeNights(results: readonly ShardResult[], context: MergeContext): DecidedNight {
  const shards = results.toSorted((a, b) => (a.night.shard?.index ?? 1) - (b.night.shard?.index ?? 1));
  const nights = shards.map(({ night }) => night);
  const { shard, outcome, exitCode, headline, ...first } = nights[0] as SuiteRun;
  const evidence = shards.flatMap((one) => shardEvidence(one, shards, context));
  const isSound = evidence.every(({ kind }) => kind === "pass");
  const runs = joinAlike(withoutCovered(nights.flatMap((one) => one.runs)));
  const merged = {
    ...first,
    night: context.name,
    startedAt: nights.map(({ startedAt }) => startedAt).reduce((a, b) => (a < b ? a : b)),
    tookMs: Math.max(...nights.map(({ tookMs }) => tookMs)),
    // Measurements of doubtful origin must not enter the baseline.
    runs: isSound ? runs : runs.map((run) => ({ ...run, figures: [] })),
  };
  const count = shard?.of ?? 0;
  const expected = Array.from({ length: count }, (_, i) => `shard ${i + 1}/${count}`);
  const ofHistory = isSound && merged.gate !== undefined ? historyEvidence(merged, merged.gate, context.history) : [];
  return decideNight(merged, expected, [...evidence, ...ofHistory]);
}

/** A search that one shard had no time for is covered where another ran it. Every shard must pass its own self-check. */
function withoutCovered(runs: readonly SuiteEntry[]): readonly SuiteEntry[] {
  const ran = new Set(runs.filter(({ outcome }) => outcome !== "skipped").map(runSubject));
  return runs.filter((run) => run.outcome !== "skipped" || run.part === "mustFail" || !ran.has(runSubject(run)));
}

function shardEvidence(one: ShardResult, all: readonly ShardResult[], context: MergeContext): readonly Evidence[] {
  const { shard, tookMs } = one.night;
  const subject = shard === undefined ? one.folder : `shard ${shard.index}/${shard.of}`;
  const problems = problemsOf(one, all.slice(0, all.indexOf(one)), context);
  if (problems.length === 0)
    return [{ subject, kind: "pass", summary: `Merged from ${one.folder}`, durationMs: tookMs }];
  const name = shard === undefined ? subject : `${subject} in ${one.folder}`;
  return problems.map((problem) => ({ subject, kind: "inconclusive", summary: `${name} ${problem}` }));
}

function problemsOf(one: ShardResult, before: readonly ShardResult[], context: MergeContext): readonly string[] {
  const { night, unfinished } = one;
  const { shard } = night;
  if (shard === undefined)
    return ["does not say which shard it is: it was merged already, or is of an earlier release"];
  const endedAt = night.endedAt ?? night.startedAt;
  const isStale = context.now.getTime() - Date.parse(endedAt) > context.maxAgeMs;
  const hours = Number((context.maxAgeMs / HOUR_MS).toPrecision(3));
  const twin = before.find((other) => other.night.shard?.index === shard.index && other.night.shard.of === shard.of);
  const difference = before.map((other) => differenceOf(night, other)).find((text) => text !== null);
  return [
    ...(isStale ? [`is stale: it ended at ${endedAt}, more than ${hours} h ago (--max-age)`] : []),
    ...(unfinished === null ? [] : [`is stale: the later run ${unfinished} has not finished`]),
    ...(twin === undefined ? [] : [`is a duplicate of the one in ${twin.folder}`]),
    ...(difference === undefined ? [] : [difference]),
  ];
}

/** Why two shards are not of one suite run; null where nothing says so. */
function differenceOf(night: SuiteRun, { folder, night: other }: ShardResult): string | null {
  if (other.shard === undefined) return null;
  if (night.shard?.of !== other.shard.of) return `does not fit ${folder}, which is one of ${other.shard.of} shards`;
  if (night.digest !== other.digest) return `ran another suite file, or other plans or targets, than ${folder}`;
  if (night.label !== other.label)
    return `has the label ${night.label ?? "(none)"}, and ${folder} ${other.label ?? "(none)"}`;
  const builds = buildsOf(other);
  for (const [target, build] of buildsOf(night)) {
    const theirs = builds.get(target) ?? build;
    if (!isSameBuild(build, theirs))
      return `tested another build of ${target}: ${buildText(build)}, and ${folder} ${buildText(theirs)}`;
  }
  return null;
}

function buildsOf({ runs }: SuiteRun): ReadonlyMap<string, BuildIdentity> {
  return new Map(runs.flatMap(({ target, build }) => (build === undefined ? [] : [[target, build]])));
}
