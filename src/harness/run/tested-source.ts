/** Makes the repeat of a run build the source code that the run tested, or else say that it has changed. */

import { basename, dirname } from "node:path";
import type { BuildIdentity } from "../model/build.ts";
import { isSystemError } from "../model/exit.ts";
import { isExternal, type Plan, type Target } from "../model/plan.ts";
import { UPGRADE_KIND } from "../plan/faults.ts";
import { formatTarget, readTarget } from "../plan/target.ts";
import type { Registry } from "../registry.ts";
import { RunFileError } from "../stored/run-file-error.ts";
import { RUN_FILES, readPlan, readSamples } from "../stored/run-files.ts";
import { findProgram } from "../targets/resolve.ts";
import { commandAtCommit, gitSourceOf, targetAtCommit } from "../targets/source/tested.ts";
import type { BuildName } from "../targets/target.ts";
import { unlessInterrupted } from "./hooks.ts";
import type { SeriesContext } from "./series/series.ts";

/** The two ways to repeat a run. */
interface Repeatable {
  readonly plan: Plan;
  readonly command: string;
}

/**
 * The plan and the command to store, with commits in place of branches and tags. `build` is that of the plan's target,
 * and `others` has those that it upgrades to.
 */
export function atTestedCommits(
  { plan, command, registry }: Repeatable & { readonly registry: Registry },
  build: BuildIdentity | undefined,
  others: ReadonlyMap<string, Partial<BuildName>> = new Map(),
): Repeatable {
  const faults = plan.faults.map((planned) => {
    const { fault } = planned;
    const to = "to" in fault ? fault["to"] : null;
    if (fault.kind !== UPGRADE_KIND || typeof to !== "string") return planned;
    return { ...planned, fault: { ...fault, to: targetAtCommit(to, others.get(to)?.identity) } };
  });
  const line = [...others].reduce((text, [target, { identity }]) => commandAtCommit(text, target, identity), command);
  if (gitSourceOf(plan.target) === null) return { plan: { ...plan, faults }, command: line };
  const typed = formatTarget(plan.target, registry.targets);
  const target = readTarget(targetAtCommit(typed, build), registry.targets, plan.name);
  return { plan: { ...plan, target, faults }, command: commandAtCommit(line, typed, build) };
}

/** If `file` is the plan of a run folder, and its source target is still the plan's, adds the build of that run. */
export function withTestedBuild(plan: Plan, file: string): Plan {
  const source = gitSourceOf(plan.target);
  const name = basename(file);
  if (source === null || (name !== RUN_FILES.plan && name !== RUN_FILES.planText)) return plan;
  try {
    const original = gitSourceOf(readPlan(dirname(file)).target);
    if (original?.repository !== source.repository || original.revision !== source.revision) return plan;
    const tested = readSamples(dirname(file)).environment.build;
    return { ...plan, target: { ...plan.target, source: { ...source, tested } } as Target };
  } catch (error) {
    // A plan can be run without the results beside it.
    if (isSystemError(error) || error instanceof RunFileError) return plan;
    throw error;
  }
}

/**
 * Builds the source target of a plan from `withTestedBuild` before a series, whose runs would show the warning of a
 * change only in the status line. Rejects as `findProgram` and `unlessInterrupted` do.
 */
export async function buildRepeatedSource(
  { target }: Plan,
  { targets }: Registry,
  context: SeriesContext,
): Promise<void> {
  if (isExternal(target) || gitSourceOf(target)?.tested === undefined) return;
  const { environment, progress, interruption } = context;
  const building = findProgram(target, targets, {
    environment,
    log: (text) => progress.log(text),
    signal: interruption.signal,
  });
  await unlessInterrupted(building, interruption, "the first run");
}
