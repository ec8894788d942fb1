/** Warns of a target that is the previous build under another name. Such a suite passes every night. */

import type { BuildIdentity } from "../../model/build.ts";
import type { Evidence } from "../../model/outcome.ts";
import { parseTarget } from "../../plan/target.ts";
import { areSameBuilds, sameBuildText } from "../../targets/same-build.ts";
import { isSameTarget } from "../../targets/same-target.ts";
import { comparesPrevious } from "../entry.ts";
import type { Job } from "../schedule.ts";

/** The warning of each such target, for the first of its jobs that shows it. */
export function sameBuildWarnings(jobs: readonly Job[], against: string | null): ReadonlyMap<Job, Evidence> {
  const warnings = new Map<Job, Evidence>();
  const warned = new Set<string>();
  for (const job of jobs) {
    if (against === null || warned.has(job.target) || !hasRunSameBuilds(job, against)) continue;
    const summary = `${sameBuildText(against, job.target)}; pass the last release to --against`;
    warnings.set(job, { subject: "previous build", kind: "warning", summary });
    warned.add(job.target);
  }
  return warnings;
}

function hasRunSameBuilds(job: Job, against: string): boolean {
  const builds = buildsOf(job);
  // The previous build need not run if the target is within every margin.
  if (builds === null) return isSameTarget(job.target, against) && comparesPrevious(job.entry) && job.ended.length > 0;
  const previous = parseTarget(against, job.entry.registry.targets);
  const tested = parseTarget(job.target, job.entry.registry.targets);
  return previous !== null && tested !== null && areSameBuilds([previous, tested], builds);
}

/** The previous build and the target's. Null unless the job has run both. */
function buildsOf({ ended, previous }: Job): readonly [BuildIdentity, BuildIdentity] | null {
  const last = ended.at(-1);
  if (last?.bothBuilds !== undefined) return last.bothBuilds;
  const previousBuild = previous.at(-1)?.build;
  return previousBuild == null || last?.build == null ? null : [previousBuild, last.build];
}
