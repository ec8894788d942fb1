/** Loads a plan for targets that may refuse it as it is written. */
import { EXIT } from "../../model/exit.ts";
import { changesText, type PlanChange } from "../../model/fit.ts";
import { isFileTarget, roleOf, type Target } from "../../model/plan.ts";
import { traitsOf } from "../../model/store-traits.ts";
import { withUpgradeTargets } from "../../plan/faults.ts";
import { isSet } from "../../plan/settings.ts";
import { shippedFile } from "../../plan/shipped.ts";
import { readTarget } from "../../plan/target.ts";
import { descriptionOf } from "../../targets/file/kind.ts";
import { takesEtcdFlags } from "../../targets/file/settings.ts";
import { exitCodeOfError, RunError } from "../error.ts";
import { whyImpossible } from "../launch/possible.ts";
import { findPlan, type LoadedPlan, loadPlanFile, type PlanFileOptions } from "../plan-file.ts";
import { type Fit, fitPlan } from "./fit.ts";
import { changesFor, type Purpose, whyOtherSize, whyPointless } from "./purpose.ts";
import { lostRequests } from "./requests.ts";

/** A plan is fitted only if this target, which has all of etcd, runs it. So a mistake in a plan stays an error. */
export const REFERENCE = "ts";

interface FitRequest {
  /** The plan as `loadPlanFile` takes it. A plan from a pipe needs `options.text`. */
  readonly argument: string;
  readonly options: PlanFileOptions;
  /** The targets that must all get the same plan. */
  readonly targets: readonly Target[];
  readonly purpose: Purpose;
}

/** What a target accepts of a plan. Without changes, `settings` and `changes` are empty, and `original` is null. */
type FittedPlan<Loaded> = {
  readonly settings: readonly string[];
  readonly changes: readonly PlanChange[];
  /** The plan as it was written, on a target that accepts all of it. */
  readonly original: LoadedPlan | null;
} & (
  | { readonly loaded: Loaded; readonly whyPointless: null }
  | { readonly loaded: null; readonly whyPointless: string }
);

/**
 * Calls `load` with the request's `--set` values. If it refuses the plan with a usage error, and a target file is among
 * the targets, calls it again with those that fit the plan. Rejects with the first refusal if they do not suffice.
 */
export async function loadFitted<Loaded>(
  request: FitRequest,
  load: (set: readonly string[]) => Promise<Loaded>,
): Promise<FittedPlan<Loaded>> {
  const { argument, options, targets, purpose } = request;
  const { set = [] } = options;
  const unchanged = (loaded: Loaded) => ({ settings: [], changes: [], original: null, loaded, whyPointless: null });
  if (!targets.some(isFileTarget)) return unchanged(await load(set));
  const asWritten = await orRefusal(load(set));
  // A store refuses an unknown flag only when it is launched. Those of a shipped plan are known to be etcd's. A command
  // without etcd's flags may still be a script that passes them on to etcd, so that alone changes no plan.
  const isOtherStore = (target: Target): boolean => isForeign(target) && declaresOtherStore(target);
  const mayHaveForeignFlags = isShippedPlan(argument) && targets.some(isOtherStore);
  if (!(asWritten instanceof Error || mayHaveForeignFlags)) return unchanged(asWritten);
  const found = await orRefusal(findFit(argument, options, targets));
  if (found === null || found instanceof Error) {
    if (asWritten instanceof Error) throw found === null ? asWritten : ownMistake(asWritten, found);
    return unchanged(asWritten);
  }
  const { original, fit } = found;
  if (!(asWritten instanceof Error || fit.changes.some(({ kind }) => kind === "flag"))) return unchanged(asWritten);
  const common = { settings: fit.settings, changes: changesFor(purpose, original, fit), original };
  const reason = whyOtherSize(original.plan, options.scale?.members, targets) ?? whyPointless(purpose, original, fit);
  if (reason !== null) return { ...common, loaded: null, whyPointless: reason };
  const loaded = await orRefusal(load([...set, ...fit.settings]));
  if (loaded instanceof Error) throw asWritten instanceof Error ? asWritten : loaded;
  return { ...common, loaded, whyPointless: null };
}

/** Whether the argument names a plan that comes with faultline, and not a file of the user's. */
export function isShippedPlan(argument: string): boolean {
  return shippedFile(argument) === findPlan(argument);
}

/**
 * Like `loadFitted`, for a command that has only this plan. It rejects with `RunError` if the fitted plan is pointless,
 * or lacks something that the user asked to have checked.
 */
export async function requireFitted<Loaded>(
  request: FitRequest,
  load: (set: readonly string[]) => Promise<Loaded>,
): Promise<FittedPlan<Loaded> & { readonly whyPointless: null }> {
  const { argument, options } = request;
  const refusal = (reason: string) => new RunError(`${argument} cannot be fitted to the target: ${reason}`, "usage");
  const fitted = await loadFitted(request, load);
  if (fitted.whyPointless !== null) throw refusal(fitted.whyPointless);
  const authorship = { isOwnPlan: !isShippedPlan(argument), set: options.set ?? [] };
  const lost = fitted.original === null ? [] : lostRequests(fitted.changes, fitted.original, authorship);
  if (lost.length === 0) return fitted;
  throw refusal(`that would have ${changesText(lost)}; remove what the store lacks from the plan`);
}

/** Null if the targets are not the problem, or if no change can help. Rejects if the plan itself is invalid. */
export async function findFit(
  argument: string,
  options: PlanFileOptions,
  wanted: readonly (Target | string)[],
): Promise<{ readonly original: LoadedPlan; readonly fit: Fit } | null> {
  const { set = [], upgradeTo } = options;
  const original = await loadPlanFile(argument, {
    ...options,
    target: REFERENCE,
    upgradeTo: upgradeTo && REFERENCE,
    thresholds: [],
    // The file of thresholds may be a pipe, which has been read.
    thresholdFile: undefined,
  });
  if (whyImpossible(original) !== null) return null;
  const { plan, registry } = original;
  const targets = wanted.map((one) => (typeof one === "string" ? readTarget(one, registry.targets, "--target") : one));
  const faults = withUpgradeTargets(plan.faults, (named) => upgradeTo ?? named);
  // A flag that the user has set for this command is meant for its target.
  const isPlansOwn = (name: string): boolean => !isSet(set, "flags") && !isSet(set, `flags.${name}`);
  const foreignFlags = targets.some(isForeign) ? Object.keys(plan.flags ?? {}).filter(isPlansOwn) : [];
  const fit = fitPlan({ ...original, plan: { ...plan, faults } }, targets, foreignFlags);
  return fit === null ? null : { original, fit };
}

/** Resolves with a usage error instead of rejecting with it. */
export async function orRefusal<Value>(attempt: Promise<Value>): Promise<Value | Error> {
  try {
    return await attempt;
  } catch (error) {
    if (exitCodeOfError(error) === EXIT.usage) return error as Error;
    throw error;
  }
}

/** Whether the target's command shows no sign of knowing etcd's flags. */
function isForeign(target: Target): boolean {
  const serving = isFileTarget(target) ? descriptionOf(target).roles.at(-1) : undefined;
  return serving !== undefined && !takesEtcdFlags(serving);
}

/** Whether the target says something of its store that is not true of etcd, or that etcd would not need to say. */
function declaresOtherStore(target: Target): boolean {
  const { profile, lacks = [], deviations } = traitsOf(target);
  const { hasLeaderProbe = false, mayLose } = roleOf(target) ?? {};
  // etcd has this deviation too if it compacts automatically.
  const deviates = deviations.some((name) => name !== "own-compaction");
  return profile !== "etcd" || lacks.length > 0 || deviates || hasLeaderProbe || mayLose !== undefined;
}

/** The errors on the target may bury the plan's own mistake among things that would have been fitted. */
function ownMistake(onTarget: Error, onReference: Error): Error {
  const [place = ""] = onReference.message.split(": ", 1);
  return onTarget.message.includes(place) ? onReference : onTarget;
}
