/** Explains a regression with one more pair of runs. The profiler slows them down, so no statistic includes them. */

import { join } from "node:path";
import { serverDifference } from "../../metrics/difference/server.ts";
import type { Series } from "../../run/series/series.ts";
import { writeProfiles } from "../../stored/profiles/files.ts";
import { describeTarget } from "../../targets/resolve.ts";
import type { RegressionProfile } from "./comparison.ts";
import { type Duet, runDuet } from "./duet.ts";
import type { NamedTarget } from "./options.ts";
import { type FindOptions, findBuild, reasonsIn } from "./qualify.ts";

const SIDES = ["a", "b"] as const;

interface ProfiledPair extends Omit<Duet, "builds"> {
  readonly builds: Readonly<Record<"a" | "b", NamedTarget>>;
}

/**
 * Calls `execute` even if the budget is spent, because a small regression takes all of it to prove. Never rejects: the
 * verdict has been reached, so whatever goes wrong now is only a note.
 */
export async function diagnoseAfter(
  series: Series,
  execute: (status: Duet["status"]) => Promise<RegressionProfile>,
): Promise<RegressionProfile> {
  const skipped = (reason: string): RegressionProfile => ({ server: null, notes: [`No pair was profiled: ${reason}`] });
  const interrupted = skipped("the command was interrupted");
  if (series.isInterrupted) return interrupted;
  if (series.fullDisk !== null) return skipped(series.fullDisk);
  const end = await series.run("profiling one more pair", ({ status }) => execute(status));
  if (end.error === null) return end.result;
  return series.isInterrupted ? interrupted : skipped(end.error.text);
}

/** Runs the pair, and keeps its profiles in profiles/a and profiles/b. Rejects as `findBuild` and `runDuet` do. */
export async function diagnose(pair: ProfiledPair, given: FindOptions): Promise<RegressionProfile> {
  const withoutProfiles = Object.values(pair.builds).filter(
    ({ target }) => !describeTarget(target, given.registry.targets).capabilities.includes("cpu-profiles"),
  );
  const options = { ...given, profile: withoutProfiles.length === 0 };
  const builds = { a: await findBuild(pair.builds.a, options), b: await findBuild(pair.builds.b, options) };
  const runs = await runDuet({ ...pair, builds }, options);
  const notes = withoutProfiles.map(({ text }) => `${text} does not serve CPU profiles`);
  for (const side of SIDES) {
    const { run, observed, profilerNotes = [] } = runs[side];
    const subject = `Profiled run of ${side.toUpperCase()}`;
    notes.push(...reasonsIn(runs[side], subject).map(({ summary }) => summary));
    if (run !== undefined) notes.push(`${subject}: kept in ${join(pair.folder, run)}`);
    notes.push(...profilerNotes.map((note) => `${subject}: ${note}`));
    writeProfiles(pair.folder, observed?.profiles.map((profile) => ({ ...profile, phase: side })) ?? []);
  }
  const { a, b } = runs;
  return { server: a.observed && b.observed ? serverDifference(a.observed, b.observed) : null, notes };
}
