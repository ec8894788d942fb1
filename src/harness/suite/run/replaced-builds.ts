/** Notices that a target was rebuilt during a suite run, whose earlier runs then say nothing about the new build. */

import { type BuildIdentity, hashedBuildText, hashScopeOf, isSameBuild } from "../../model/build.ts";
import { EnvironmentError } from "../../model/exit.ts";
import { isExternal, isFileTarget } from "../../model/plan.ts";
import { readLaunchedTarget, readTarget } from "../../plan/target.ts";
import type { Registry } from "../../registry.ts";
import { findRoles } from "../../targets/file/programs.ts";
import { findProgram } from "../../targets/resolve.ts";
import type { ResolveContext } from "../../targets/target.ts";
import type { Attempt } from "../attempt.ts";
import { usesPrevious } from "../kinds/catalogue.ts";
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
 * Says which target may no longer be the build that `attempts` tested, or resolves with null. The remaining runs of a
 * resumed suite run would not show that for a target whose plans have all run.
 */
export async function findRebuiltTarget(
  attempts: readonly Attempt[],
  { entries, against }: Suite,
  context: ResolveContext,
): Promise<string | null> {
  const compared = new Set<string>();
  // A conformance test or a hunt records no build, so it relies on the target's other runs.
  const identified = new Set(attempts.flatMap(({ target, build, bothBuilds }) => (build || bothBuilds ? target : [])));
  for (const attempt of attempts) {
    const { part, plan, pod } = attempt;
    const entry = entries.find((one) => one.part === part && one.name === plan);
    if (entry === undefined) continue;
    for (const [target, build] of testedBuilds(attempt, usesPrevious(entry) ? against : null)) {
      if (isExternal(readTarget(target, entry.registry.targets, "suite")))
        return `${target} is a running cluster, which may have been changed since: its version does not identify its build`;
      if ((part === "conformance" || part === "hunts") && target === attempt.target && !identified.has(target))
        return `${target} may have been rebuilt since: none of its finished runs has recorded its build`;
      if (build === null || hashScopeOf(build) !== "files" || pod !== undefined || compared.has(target)) continue;
      compared.add(target);
      const environment = environmentFor({ part, target }, context.environment);
      const current = await currentBuild(target, entry.registry, { ...context, environment });
      if (current !== null && !isSameBuild(build, current))
        return `${target} was ${hashedBuildText(build)}, and is now ${hashedBuildText(current)}`;
    }
  }
  return null;
}

/** The targets that a run depends on, each with its build if the run has recorded that. */
function testedBuilds(
  { target, build, bothBuilds }: Attempt,
  against: string | null,
): readonly (readonly [string, BuildIdentity | null])[] {
  const own = [target, build ?? bothBuilds?.[1] ?? null] as const;
  return against === null ? [own] : [own, [against, bothBuilds?.[0] ?? null]];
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
