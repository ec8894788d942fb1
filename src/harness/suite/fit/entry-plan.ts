/** Loads an entry's plan exactly as its run will, so that an invalid plan is rejected before the suite starts. */
import { PlanError } from "../../plan/error.ts";
import { scaleOf } from "../../plan/scale.ts";
import { readLaunchedTarget } from "../../plan/target.ts";
import type { Registry } from "../../registry.ts";
import { EMPTY_PLAN } from "../../reproduce/hunt/generate/search-space.ts";
import { type LoadedPlan, loadPlanFile, loadPlanText, type PlanFileOptions } from "../../run/plan-file.ts";
import { comparesPrevious, type EntrySpec } from "../entry.ts";
import { settingsUnder } from "../kinds/arguments.ts";
import { entryKind, needsPrevious } from "../kinds/catalogue.ts";
import type { Suite } from "../suite.ts";

/** An entry whose plan is to be loaded for each of `targets`. */
export type PlanRequest = EntrySpec &
  Pick<Suite, "against"> & {
    readonly targets: readonly string[];
    /** The suite's `fitSettings`. */
    readonly fitSettings: boolean;
    /** Whether the user has written the entry. Default: false, as for a shipped suite or a self-check. */
    readonly isOwnEntry?: boolean;
  };

/** The command-line options that affect how an entry's plan is loaded. */
export interface EntryOptions extends Pick<PlanFileOptions, "trust">, Pick<Suite, "runtime" | "proxy" | "access"> {
  readonly registry: Registry;
  readonly target?: readonly string[];
  readonly against?: string;
  /** Whether `against` is only a placeholder, so that upgrades cannot be checked against it. Default: false. */
  readonly isAgainstUnknown?: boolean;
  /**
   * Whether a plan that cannot run makes the whole suite invalid, as it always does with `runtime` or `proxy`.
   * Default: false, which refuses only that plan's run. A shard or a short budget may never reach that run.
   */
  readonly refusesImpossible?: boolean;
  /** Whether the suite is only validated, so that a remote cluster needs no confirmation. Default: false. */
  readonly sendsNothing?: boolean;
}

/** Rejects with `PlanError` if the plan is invalid, or if `whyRefused` rejects the part of it that the entry runs. */
export async function loadEntryPlan(
  target: string,
  request: PlanRequest,
  options: EntryOptions,
  whyRefused: (loaded: LoadedPlan) => string | null,
): Promise<LoadedPlan> {
  const kind = entryKind(request);
  if (kind.launchesAs !== undefined) readLaunchedTarget(target, options.registry.targets, kind.launchesAs);
  const settings = planOptions(target, request, options);
  const loaded =
    request.argument === "" && kind.emptyPlanName !== undefined
      ? await loadPlanText(EMPTY_PLAN, kind.emptyPlanName, ".", settings)
      : await loadPlanFile(request.argument, settings);
  const faults = kind.injectedFaults(request, loaded);
  const reason = faults === null ? null : whyRefused({ ...loaded, plan: { ...loaded.plan, faults } });
  if (reason !== null) throw new PlanError(reason);
  return loaded;
}

/** The options with which the entry's run on `target` loads its plan. */
export function planOptions(target: string, request: PlanRequest, options: EntryOptions): PlanFileOptions {
  const { kind, scale, set, against } = request;
  const { startsOnPrevious } = entryKind(request);
  return {
    registry: options.registry,
    trust: options.trust,
    target: startsOnPrevious && against !== null && options.isAgainstUnknown !== true ? against : target,
    upgradeTo: startsOnPrevious && target,
    runtime: options.runtime,
    proxy: options.proxy,
    acceptsCosts: kind === "compare",
    seed: 0,
    set: settingsUnder(options, set),
    scale: scaleOf(scale),
  };
}

/** The builds that must get the same plan as `target`, including it. */
export function sidesOf(target: string, request: PlanRequest, { isAgainstUnknown }: EntryOptions): readonly string[] {
  const { against } = request;
  if (against === null || isAgainstUnknown === true || !needsPrevious(request)) return [target];
  // All targets of such an entry are compared with the same runs of the previous build.
  return comparesPrevious(request) ? [against, ...request.targets] : [against, target];
}
