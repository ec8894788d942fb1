/** Merges the shards of a suite run, and verifies that they are complete and belong together. */

import { type BuildIdentity, hashedBuildText, isSameSource } from "../../model/build.ts";
import type { Evidence } from "../../model/outcome.ts";
import { type Retention, runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { LEFT_OUT_BUGS_SUBJECT } from "../kinds/bug-plans.ts";
import { withOnsets } from "../onset/onsets.ts";
import { historyEvidence } from "./against-history.ts";
import { mergeSimilarEntries } from "./history-entries.ts";
import { CONCESSION_SUBJECT, type DecidedSuiteRun, decideSuiteRun } from "./outcome.ts";

/** The last suite run in one shard's reports directory. */
interface ShardResult {
  /** The directory as the user wrote it. */
  readonly folder: string;
  readonly suiteRun: SuiteRun;
  /** The name of a later suite run in that directory that never finished, or null if there is none. */
  readonly unfinished: string | null;
}

interface MergeContext {
  /** The name of the merged suite run. */
  readonly name: string;
  readonly now: Date;
  /** The maximum time since a shard ended. */
  readonly maxAgeMs: number;
  /** The earlier suite runs that the merged metrics are compared with. */
  readonly history: readonly SuiteRun[];
}

const HOUR_MS = 3_600_000;

/**
 * Merges one or more shards, given in any order. A shard that is missing, duplicated, stale, or from another suite file
 * or build makes the result inconclusive. Failures that any shard found still count. `ofMerge` is evidence about the
 * merge itself.
 */
export function mergeShards(
  results: readonly ShardResult[],
  context: MergeContext,
  ofMerge: readonly Evidence[] = [],
): DecidedSuiteRun {
  const shards = results.toSorted((a, b) => (a.suiteRun.shard?.index ?? 1) - (b.suiteRun.shard?.index ?? 1));
  const suiteRuns = shards.map(({ suiteRun }) => suiteRun);
  const { shard, outcome, exitCode, headline, commitLogs, bisect, keep, ...first } = suiteRuns[0] as SuiteRun;
  const evidence = shards.flatMap((one) => shardEvidence(one, shards, context));
  const isSound = evidence.every(({ kind }) => kind === "pass");
  // The only shard of a suite run has compared itself with its own history.
  const runs = mergedEntries(suiteRuns).map(({ onsets: _, ...run }) => run);
  const merged = {
    ...first,
    night: context.name,
    ...commonFields(suiteRuns),
    tookMs: Math.max(...suiteRuns.map(({ tookMs }) => tookMs)),
    // If the shards are incomplete or do not belong together, keep their metrics out of the baseline.
    runs: isSound ? runs : runs.map(({ comparison: _, ...run }) => ({ ...run, figures: [] })),
  };
  const count = shard?.of ?? 0;
  const expected = Array.from({ length: count }, (_, i) => `shard ${i + 1}/${count}`);
  const ofHistory = isSound && merged.gate !== undefined ? historyEvidence(merged, merged.gate, context.history) : [];
  const decided = decideSuiteRun(merged, expected, [...evidence, ...lossesIn(suiteRuns), ...ofHistory, ...ofMerge]);
  return withOnsets(
    decided,
    context.history,
    suiteRuns.flatMap((one) => one.commitLogs ?? []),
  );
}

/**
 * The earliest start, and the largest of each `keep` limit. A shard of an earlier release does not say what its suite
 * keeps, and the merged suite run then has no limits.
 */
export function commonFields(shards: readonly SuiteRun[]): Pick<SuiteRun, "startedAt" | "keep"> {
  const startedAt = shards.map((shard) => shard.startedAt).reduce((a, b) => (a < b ? a : b));
  const keeps = shards.flatMap(({ keep }) => keep ?? []);
  if (keeps.length < shards.length) return { startedAt };
  const largest = (limit: keyof Retention): number => Math.max(...keeps.map((keep) => keep[limit]));
  const keep = {
    suiteRuns: largest("suiteRuns"),
    failuresPerKind: largest("failuresPerKind"),
    totalBytes: largest("totalBytes"),
  };
  return { startedAt, keep };
}

/** The shards' warnings about promises given up and bug plans left out, each once. A merge loads no suite. */
function lossesIn(shards: readonly SuiteRun[]): readonly Evidence[] {
  const all = shards
    .flatMap(({ outcome }) => outcome?.notes ?? [])
    .filter(({ subject }) => subject === CONCESSION_SUBJECT || subject === LEFT_OUT_BUGS_SUBJECT);
  return [...new Map(all.map((warning) => [warning.summary, warning])).values()];
}

/** The entries of all shards, with those that ended in the same way merged. */
export function mergedEntries(shards: readonly Pick<SuiteRun, "runs">[]): readonly SuiteEntry[] {
  return mergeSimilarEntries(withoutCovered(shards.flatMap((one) => one.runs)));
}

/**
 * Drops a skipped search if another shard ran it. A skipped self-check stays, because every shard must pass its own.
 */
function withoutCovered(runs: readonly SuiteEntry[]): readonly SuiteEntry[] {
  const ran = new Set(runs.filter(({ outcome }) => outcome !== "skipped").map(runSubject));
  return runs.filter((run) => run.outcome !== "skipped" || run.part === "mustFail" || !ran.has(runSubject(run)));
}

function shardEvidence(one: ShardResult, all: readonly ShardResult[], context: MergeContext): readonly Evidence[] {
  const { shard, tookMs } = one.suiteRun;
  const subject = shard === undefined ? one.folder : `shard ${shard.index}/${shard.of}`;
  const problems = problemsOf(one, all.slice(0, all.indexOf(one)), context);
  if (problems.length === 0)
    return [{ subject, kind: "pass", summary: `Merged from ${one.folder}`, durationMs: tookMs }];
  const name = shard === undefined ? subject : `${subject} in ${one.folder}`;
  return problems.map((problem) => ({
    subject,
    kind: "inconclusive",
    cause: "not-comparable",
    summary: `${name} ${problem}`,
  }));
}

function problemsOf(one: ShardResult, before: readonly ShardResult[], context: MergeContext): readonly string[] {
  const { suiteRun, unfinished } = one;
  const { shard } = suiteRun;
  if (shard === undefined)
    return ["does not say which shard it is: it was merged already, or was written by an earlier release"];
  const endedAt = suiteRun.endedAt ?? suiteRun.startedAt;
  const isStale = context.now.getTime() - Date.parse(endedAt) > context.maxAgeMs;
  const hours = Number((context.maxAgeMs / HOUR_MS).toPrecision(3));
  const duplicate = before.find(
    (other) => other.suiteRun.shard?.index === shard.index && other.suiteRun.shard.of === shard.of,
  );
  const difference = before.map((other) => differenceOf(suiteRun, other)).find((text) => text !== null);
  return [
    ...(isStale ? [`is stale: it ended at ${endedAt}, more than ${hours} h ago (--max-age)`] : []),
    ...(unfinished === null ? [] : [`is stale: the later run ${unfinished} has not finished`]),
    ...(duplicate === undefined ? [] : [`is a duplicate of the one in ${duplicate.folder}`]),
    ...(difference === undefined ? [] : [difference]),
  ];
}

/** Why two shards cannot belong to the same suite run. Returns null if they can. */
function differenceOf(suiteRun: SuiteRun, { folder, suiteRun: other }: ShardResult): string | null {
  if (other.shard === undefined) return null;
  if (suiteRun.shard?.of !== other.shard.of)
    return `does not match ${folder}, which is one of ${other.shard.of} shards`;
  if (suiteRun.digest !== other.digest) return `ran another suite file, or other plans or targets, than ${folder}`;
  if (suiteRun.label !== other.label)
    return `has the label ${suiteRun.label ?? "(none)"}, but ${folder} has ${other.label ?? "(none)"}`;
  for (const { target, build } of suiteRun.runs) {
    if (build === undefined) continue;
    const theirs = buildsOf(other, target).find((tested) => !isSameSource(build, tested));
    if (theirs !== undefined)
      return `tested another build of ${target}: ${hashedBuildText(build)}, but ${folder} tested ${hashedBuildText(theirs)}`;
  }
  return null;
}

function buildsOf({ runs }: SuiteRun, target: string): readonly BuildIdentity[] {
  return runs.flatMap((run) => (run.target === target ? (run.build ?? []) : []));
}
