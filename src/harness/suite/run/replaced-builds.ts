/** Notices that a target was rebuilt during a suite run, whose earlier runs then say nothing about the new build. */

import { type BuildIdentity, hashedBuildText, hashScopeOf, isSameBuild } from "../../model/build.ts";
import { EnvironmentError } from "../../model/exit.ts";
import { isFileTarget } from "../../model/plan.ts";
import { readLaunchedTarget } from "../../plan/target.ts";
import type { Registry } from "../../registry.ts";
import { findRoles } from "../../targets/file/programs.ts";
import { findProgram } from "../../targets/resolve.ts";
import type { ResolveContext } from "../../targets/target.ts";
import type { Attempt } from "../attempt.ts";
import { comparesPrevious } from "../entry.ts";
import { environmentFor } from "../reference.ts";
import type { Suite } from "../suite.ts";

/** The build that the suite run's latest runs tested in place of this run's. Null if they tested the same. */
export function replacementOf({ target, build }: Attempt, attempts: readonly Attempt[]): BuildIdentity | null {
  if (build === null) return null;
  const builds = attempts.flatMap((other) => (other.target === target ? (other.build ?? []) : []));
  const latest = builds.at(-1) ?? build;
  const latestInScope = builds.findLast((other) => hashScopeOf(other) === hashScopeOf(build)) ?? build;
  return [latest, latestInScope].find((other) => !isSameBuild(build, other)) ?? null;
}

/**
 * Says which target's files on this machine are no longer those that `attempts` tested, or resolves with null. The
 * remaining runs of a resumed suite run would not show that for a target whose plans have all run.
 */
export async function findRebuiltTarget(
  attempts: readonly Attempt[],
  { entries, against }: Suite,
  context: ResolveContext,
): Promise<string | null> {
  const compared = new Set<string>();
  for (const { part, target, build, pod } of attempts) {
    if (build === null || hashScopeOf(build) !== "files" || pod !== undefined || compared.has(target)) continue;
    compared.add(target);
    const entry = entries.find((one) => one.target === target || (comparesPrevious(one) && target === against));
    const environment = environmentFor({ part, target }, context.environment);
    const current =
      entry === undefined ? null : await currentBuild(target, entry.registry, { ...context, environment });
    if (current !== null && !isSameBuild(build, current))
      return `${target} was ${hashedBuildText(build)}, and is now ${hashedBuildText(current)}`;
  }
  return null;
}

/** Null after an interrupt, or if the target is not available, which its next run reports. */
async function currentBuild(
  text: string,
  { targets }: Registry,
  context: ResolveContext,
): Promise<BuildIdentity | null> {
  const target = readLaunchedTarget(text, targets, "suite");
  try {
    const found = isFileTarget(target) ? findRoles(target, context, "process") : findProgram(target, targets, context);
    return (await found).identity;
  } catch (error) {
    if (error instanceof EnvironmentError || context.signal.aborted) return null;
    throw error;
  }
}
