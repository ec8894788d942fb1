/** The consent that a run's plan needs once it is read from a file, for the commands that repeat or shrink the run. */

import { basename } from "node:path";
import { shellWord } from "../../base/shell-word.ts";
import { refuseUntrustedApps } from "../apps/plan/apps.ts";
import { BY_NAME, commandText, type Invocation, pluginOptions } from "../invocation.ts";
import { isFileTarget, type Plan } from "../model/plan.ts";
import { PlanError } from "../plan/error.ts";
import { UPGRADE_KIND } from "../plan/faults.ts";
import { refuseUntrustedEnv } from "../plan/member-env.ts";
import { refuseUntrustedFlags } from "../plan/member-flags.ts";
import { formatTarget } from "../plan/target.ts";
import { BUILT_IN } from "../registry.ts";
import { refuseUntrusted } from "../targets/file/consent.ts";
import type { RunOptions } from "./options.ts";

/** The only consent to an application, a variable or a flag. */
export const WHOLE_PLAN: readonly string[] = ["--trust"];

/**
 * The invocation for commands about `plan`, **which this process must have loaded or run.** Without `--trust`, it could
 * do so only because the user named the builds, so the commands name them again. Never pass the plan of a folder that
 * another process wrote.
 */
export function afterRunning(plan: Plan, invocation: Invocation = BY_NAME): Invocation {
  return { ...invocation, ownPlan: invocation.ownPlan ?? buildOptions(plan) };
}

/** The command line that a run of this process stores in `folder`. */
export function repeatCommand(folder: string, options: Pick<RunOptions, "plan" | "invocation" | "command">): string {
  const invocation = afterRunning(options.plan, options.invocation);
  return options.command?.(folder, invocation) ?? commandText(invocation, ["run", folder]);
}

/** The narrowest options, as shell text, that `run` needs for `plan` beyond those of `invocation`. Null if none. */
export function missingConsent(plan: Plan, { plugins = [], trust = false, ownPlan }: Invocation): string | null {
  if (trust || ownPlan !== undefined) return null;
  const loaded = plugins.map((file) => basename(file));
  const unloaded = (plan.plugins ?? []).filter((file) => !loaded.includes(basename(file)));
  const narrow = [...pluginOptions(unloaded), ...buildOptions(plan)];
  const options = needsTrust(plan) ? WHOLE_PLAN : narrow;
  return options.length === 0 ? null : options.map(shellWord).join(" ");
}

/** The plan's target, unless a plugin defines it, and the targets that the plan upgrades to. */
export function buildsOf({ target, faults }: Plan): {
  readonly first: string | null;
  readonly later: readonly string[];
} {
  const isBuiltIn = isFileTarget(target) || BUILT_IN.targets.some(({ name }) => name === target.kind);
  const later = faults.flatMap(({ fault }) => (fault.kind === UPGRADE_KIND && "to" in fault ? [fault["to"]] : []));
  return {
    first: isBuiltIn ? formatTarget(target, BUILT_IN.targets) : null,
    later: [...new Set(later.filter((build) => typeof build === "string"))],
  };
}

/** The options that allow the plan's builds by naming them. `--upgrade-to` would replace all of several later ones. */
function buildOptions(plan: Plan): readonly string[] {
  const { first, later } = buildsOf(plan);
  const naming = (flag: string, build: string | null | undefined): readonly string[] =>
    build != null && needsConsent(build) ? [flag, build] : [];
  return [...naming("--target", first), ...naming("--upgrade-to", later.length === 1 ? later[0] : null)];
}

/** Whether the plan has anything that no narrower consent allows. */
function needsTrust(plan: Plan): boolean {
  const { later } = buildsOf(plan);
  const refusals = [refuseUntrustedApps, refuseUntrustedEnv, refuseUntrustedFlags];
  return (later.length > 1 && later.some(needsConsent)) || refusals.some((refuse) => isRefused(() => refuse(plan, "")));
}

function needsConsent(build: string): boolean {
  return isRefused(() => refuseUntrusted(build, "the plan"));
}

function isRefused(refuse: () => void): boolean {
  try {
    refuse();
    return false;
  } catch (error) {
    if (error instanceof PlanError) return true;
    throw error;
  }
}
