/** Finds and reads a suite file, loads its plans, and applies the command line's overrides. */

import { dirname, join } from "node:path";
import { pathArgument } from "../../base/shell-word.ts";
import { displayName, STANDARD_INPUT } from "../../env/node/text-files.ts";
import { EXIT } from "../model/exit.ts";
import { PlanError } from "../plan/error.ts";
import { scaleOf } from "../plan/scale.ts";
import { noSuchSuite, shippedFile } from "../plan/shipped.ts";
import { readLaunchedTarget, readTarget } from "../plan/target.ts";
import { isFile } from "../plugins/files.ts";
import type { Registry } from "../registry.ts";
import { EMPTY_PLAN } from "../reproduce/hunt/ground.ts";
import { exitCodeOfError } from "../run/error.ts";
import { accessOf } from "../run/launch/access.ts";
import { whyImpossible, whyOutsideProfile } from "../run/launch/possible.ts";
import {
  findPlan,
  type LoadedPlan,
  loadPlanFile,
  loadPlanText,
  type PlanFileOptions,
  readInputFile,
  readThresholdFile,
} from "../run/plan-file.ts";
import { fingerprintOf, isRevisedSinceRelease } from "./fingerprint.ts";
import { type PlanFinder, type PlanRequest, parseSuite } from "./parse.ts";
import type { Suite } from "./suite.ts";
import { withThresholds } from "./thresholds.ts";

/** The command-line options that affect how a suite is loaded. */
export interface LoadSuiteOptions extends Pick<PlanFileOptions, "trust">, Pick<Suite, "runtime"> {
  readonly registry: Registry;
  readonly target?: readonly string[];
  readonly against?: string;
  /** Whether `against` is only a placeholder, so that upgrades cannot be checked against it. Default: false. */
  readonly isAgainstUnknown?: boolean;
  /**
   * Whether any impossible plan is an error. It always is with `runtime`. Default: false, so that only its own run is
   * refused, which a shard or a short budget may never reach.
   */
  readonly refusesImpossible?: boolean;
  /** The time budget in milliseconds. */
  readonly budget?: number;
  /** A file with more thresholds. */
  readonly thresholds?: string;
  readonly label?: string;
  /** The flags that give a child process the same `registry` and `trust`. */
  readonly pluginArguments?: readonly string[];
}

/**
 * Loads a suite from a file, from standard input ("-"), or by the name of a shipped suite. `content` is the file's
 * text, if the caller has read it already. Rejects with `PlanError`.
 */
export async function loadSuite(argument: string, options: LoadSuiteOptions, content?: string): Promise<Suite> {
  const { target = null, against = null, budget, thresholds, label = null, pluginArguments = [] } = options;
  const kinds = options.registry.targets;
  for (const text of target ?? []) readTarget(text, kinds, "faultline: --target");
  if (against !== null) readTarget(against, kinds, "faultline: --against");
  const file = findSuite(argument);
  if (file === null) throw new PlanError(noSuchSuite(argument));
  const folder = file === STANDARD_INPUT ? "." : dirname(file);
  const find = finderIn(folder, options);
  const text = content ?? (await readInputFile(file));
  const parsed = await parseSuite(text, displayName(file), find, { targets: target, against }, kinds, {
    folder,
    trust: options.trust === true,
  });
  const suite = { ...parsed, budgetMs: budget ?? parsed.budgetMs, label, runtime: options.runtime, pluginArguments };
  if (thresholds === undefined) return suite;
  const extended = withThresholds(suite, await readThresholdFile(thresholds));
  if (extended.errors.length === 0) return extended.suite;
  throw new PlanError(extended.errors.map(({ message }) => `${displayName(thresholds)}: ${message}`).join("\n"));
}

function findSuite(argument: string): string | null {
  if (argument === "") return null;
  if (argument === STANDARD_INPUT || isFile(argument)) return argument;
  return shippedFile(argument);
}

/** Finds plans as `faultline run` does, but looks in the suite's folder first. */
function finderIn(folder: string, options: LoadSuiteOptions): PlanFinder {
  return async (request) => {
    const beside = join(folder, request.argument);
    // The run gets this as an argument, and a file may be named like an option, such as `--trust`.
    const argument = pathArgument(isFile(beside) ? beside : request.argument);
    try {
      const all = await Promise.all(request.targets.map((target) => load(argument, target, request, options)));
      if (all[0] === undefined) return "no target";
      // The baseline of a comparison needs an image too.
      if (options.runtime !== undefined && request.part === "compare" && request.against !== null)
        await load(argument, request.against, request, options);
      const shipped = shippedFile(argument);
      // The releases without fingerprints could not override the runtime, so their runs are no baseline for these.
      const isRevised =
        options.runtime !== undefined ||
        (shipped !== null && shipped === findPlan(argument) && isRevisedSinceRelease(shipped));
      const fingerprints = all.map(({ plan, registry }, i) => [
        request.targets[i],
        { ...fingerprintOf(plan, registry), ...(isRevised ? { isRevised } : {}) },
      ]);
      return { ...all[0], argument, fingerprints: Object.fromEntries(fingerprints) };
    } catch (error) {
      if (exitCodeOfError(error) === EXIT.usage) return (error as Error).message.split("\n", 1)[0] as string;
      throw error;
    }
  };
}

/** Loads a plan exactly as its run will, so that an invalid plan is rejected before the suite starts. */
async function load(
  argument: string,
  target: string,
  request: PlanRequest,
  options: LoadSuiteOptions,
): Promise<LoadedPlan> {
  const { part, scale, set, against } = request;
  const { runtime } = options;
  const isUpgrade = part === "upgrades";
  if (part === "hunts") readLaunchedTarget(target, options.registry.targets, "a hunt");
  const read = (settings: PlanFileOptions): Promise<LoadedPlan> =>
    argument === "" && (part === "hunts" || part === "conformance")
      ? loadPlanText(EMPTY_PLAN, part === "hunts" ? "hunt" : part, ".", settings)
      : loadPlanFile(argument, settings);
  const loaded = await read({
    registry: options.registry,
    trust: options.trust,
    target: isUpgrade && against !== null && options.isAgainstUnknown !== true ? against : target,
    upgradeTo: isUpgrade ? target : undefined,
    runtime,
    seed: 0,
    set,
    scale: scaleOf(scale),
  });
  accessOf(loaded, { runtime });
  // Conformance sends its own requests, also those outside the target's profile.
  if (part === "conformance") return loaded;
  // A hunt draws its own faults, and a comparison injects none.
  const faults = part === "hunts" || part === "compare" ? [] : loaded.plan.faults;
  const whyRefused = options.refusesImpossible === true || runtime !== undefined ? whyImpossible : whyOutsideProfile;
  const reason = whyRefused({ ...loaded, plan: { ...loaded.plan, faults } });
  if (reason !== null) throw new PlanError(reason);
  return loaded;
}
