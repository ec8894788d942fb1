/** Finds and reads a suite file, loads its plans, and applies the command line's overrides. */

import { dirname, join } from "node:path";
import { assert } from "../../base/assert.ts";
import { pathArgument } from "../../base/shell-word.ts";
import { displayName, STANDARD_INPUT } from "../../env/node/text-files.ts";
import { EXIT } from "../model/exit.ts";
import type { PlanChange } from "../model/fit.ts";
import { isFileTarget, type PlannedFault, type Target } from "../model/plan.ts";
import { mustKeepPromises, whyPromisesLess } from "../plan/concessions.ts";
import { PlanError } from "../plan/error.ts";
import { scaleOf } from "../plan/scale.ts";
import { noSuchSuite, shippedFile } from "../plan/shipped.ts";
import { readLaunchedTarget, readTarget } from "../plan/target.ts";
import { isFile } from "../plugins/files.ts";
import type { Registry } from "../registry.ts";
import { EMPTY_PLAN } from "../reproduce/hunt/generate/search-space.ts";
import { exitCodeOfError } from "../run/error.ts";
import { loadFitted, orRefusal, REFERENCE } from "../run/fit/load.ts";
import type { Purpose } from "../run/fit/purpose.ts";
import { accessOf } from "../run/launch/access.ts";
import { kindOf } from "../run/launch/extra-targets.ts";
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
import { fingerprintOf, isRevisedSinceRelease } from "./file/fingerprint.ts";
import { withKnownFile } from "./file/known-file.ts";
import { type PlanFinder, type PlanRequest, parseSuite } from "./file/parse.ts";
import { withThresholds } from "./file/thresholds.ts";
import {
  type Adjustment,
  failoverDemandOf,
  hasShippedTiming,
  promisedKill,
  runsShippedFailover,
  stretchTo,
} from "./fit/failover.ts";
import { acceptedSettings, canStartPlan, type Prospect, type Side, settingName } from "./fit/fit-settings.ts";
import { withFittedEntries } from "./fit/fitted-entries.ts";
import { withBudget } from "./start/budget.ts";
import { SELF_CHECKS, type Suite, type TargetFit, usesPrevious } from "./suite.ts";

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
  /** Files with more known failures. */
  readonly known?: readonly string[];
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
  const concessions = options.isAgainstUnknown === true ? [] : allowedConcessions(parsed, options);
  let suite: Suite = {
    ...parsed,
    label,
    runtime: options.runtime,
    pluginArguments,
    ...(concessions.length > 0 && { concessions }),
  };
  for (const known of options.known ?? []) suite = await withKnownFile(suite, known, kinds, target !== null);
  const fitted = thresholds === undefined ? withFittedEntries(suite) : await withThresholdFile(suite, thresholds);
  return withBudget(fitted, budget ?? fitted.budgetMs);
}

/** The user has named the file together with the targets, so a threshold that fitting leaves to none is an error. */
async function withThresholdFile(suite: Suite, file: string): Promise<Suite> {
  const texts = await readThresholdFile(file);
  const extended = withThresholds(suite, texts);
  const fitted = withFittedEntries(extended.suite);
  const lost = texts.filter((text) => !fitted.entries.some(({ thresholds }) => thresholds.includes(text)));
  const messages =
    extended.errors.length > 0
      ? extended.errors.map(({ message }) => message)
      : lost.map((text) => `${text}: no plan has this metric once it is fitted to the target`);
  if (messages.length === 0) return fitted;
  throw new PlanError(messages.map((message) => `${displayName(file)}: ${message}`).join("\n"));
}

/** What each target gives up of the previous build's promises. Throws `PlanError` for one that must keep them. */
function allowedConcessions(suite: Pick<Suite, "against" | "entries">, options: LoadSuiteOptions): readonly string[] {
  const { against } = suite;
  if (against === null) return [];
  const compared = suite.entries.filter((entry) => entry.part === "conformance" || usesPrevious(entry));
  const read = (text: string): Target => readTarget(text, options.registry.targets, "faultline");
  const tested = new Set(options.target ?? compared.flatMap(({ targets }) => targets));
  return [...tested].flatMap((text) => {
    const conceded = whyPromisesLess(read(against), read(text), [against, text]);
    if (conceded !== null && mustKeepPromises(read(against), read(text)))
      throw new PlanError(`faultline: --against: ${conceded}; if that is intended, declare it for both`);
    return conceded ?? [];
  });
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
      const all = await Promise.all(
        request.targets.map((target) => loadEntry(target, { ...request, argument }, options)),
      );
      if (all[0] === undefined) return "no target";
      const shipped = shippedFile(argument);
      // The releases without fingerprints could not override the runtime, so their runs are no baseline for these.
      const isRevised =
        options.runtime !== undefined ||
        (shipped !== null && shipped === findPlan(argument) && isRevisedSinceRelease(shipped));
      const fingerprints = all.map(({ fit, written }, i) => [
        request.targets[i],
        { ...fingerprintOf(fit.plan, written.registry), ...(isRevised ? { isRevised } : {}) },
      ]);
      const fits = Object.fromEntries(all.map(({ fit }, i) => [request.targets[i], fit]));
      return { ...all[0].written, argument, fits, fingerprints: Object.fromEntries(fingerprints) };
    } catch (error) {
      if (exitCodeOfError(error) === EXIT.usage) return (error as Error).message.split("\n", 1)[0] as string;
      throw error;
    }
  };
}

/** An entry's plan as it was written, and what one target gets of it. */
interface PlanOnTarget {
  readonly written: LoadedPlan;
  readonly fit: TargetFit;
}

/** Fits the plan to the target, and the shipped `failover` also to its promise. */
async function loadEntry(target: string, request: PlanRequest, options: LoadSuiteOptions): Promise<PlanOnTarget> {
  const { written, fit } = await loadWithAcceptedSettings(target, request, options);
  if (fit.whyUnfit !== null || !runsShippedFailover(request)) return { written, fit };
  const adjusted = hasShippedTiming(fit.plan, request) ? await fitFailover(fit, target, request, options) : fit;
  return { written, fit: { ...adjusted, failoverDemand: failoverDemandOf(fit.plan) } };
}

/** The builds of an entry get the same plan: it is stretched for the slowest, and all must accept a new fault. */
async function fitFailover(
  fit: TargetFit,
  target: string,
  request: PlanRequest,
  options: LoadSuiteOptions,
): Promise<TargetFit> {
  const sides = sidesOf(target, request, options);
  const own = request.set.filter((text) => !fit.dropped?.includes(text));
  const loadWith = (side: string, settings: readonly string[]): Promise<LoadedPlan> =>
    load(side, { ...request, set: [...own, ...settings] }, options, () => null);
  const onSides = async (settings: readonly string[]): Promise<readonly LoadedPlan[]> => {
    const all = await Promise.all(sides.map((side) => orRefusal(loadWith(side, settings))));
    return all.flatMap((loaded) => (loaded instanceof Error ? [] : [loaded]));
  };
  const adjust = async (before: TargetFit, by: Adjustment): Promise<TargetFit> => {
    const settings = [...before.settings, ...by.settings];
    const { plan } = await loadWith(target, settings);
    return { ...before, plan, settings, changes: [...before.changes, ...by.changes] };
  };

  const recoveryTimes = (await onSides(fit.settings)).map(({ plan }) => failoverDemandOf(plan)?.recoveryMs ?? 0);
  const stretch = stretchTo(Math.max(0, ...recoveryTimes), fit.plan, request);
  const stretched = stretch === null ? fit : await adjust(fit, stretch);

  const [kill] = (await onSides(stretched.settings)).flatMap(({ plan }) => promisedKill(plan) ?? []);
  if (kill === undefined) return stretched;
  const withKill = await onSides([...stretched.settings, ...kill.settings]);
  const accepting = withKill.filter((loaded) => whyImpossible(loaded) === null);
  return accepting.length === sides.length ? await adjust(stretched, kill) : stretched;
}

/** Like `loadOn`, but first applies `fitSettings`. */
async function loadWithAcceptedSettings(
  target: string,
  request: PlanRequest,
  options: LoadSuiteOptions,
): Promise<PlanOnTarget> {
  if (request.fitSettings !== true || request.set.length === 0) return await loadOn(target, request, options);
  const onReference = async (set: readonly string[]): Promise<LoadedPlan | null> => {
    const anywhere = { ...options, runtime: undefined };
    const loaded = await orRefusal(load(REFERENCE, { ...request, set, against: REFERENCE }, anywhere, whyImpossible));
    return loaded instanceof Error ? null : loaded;
  };
  const written = await onReference(request.set);
  if (written === null) return await loadOn(target, request, options);
  const against = options.isAgainstUnknown === true ? null : request.against;
  const names = [...new Set(sidesOf(target, request, options))];
  const set = await acceptedSettings({
    set: request.set,
    plan: written.plan,
    sides: await Promise.all(names.map((name) => sideOf(name, request, options))),
    previous: against === null ? null : await sideOf(against, request, options),
    planWith: async (some) => (await onReference(some))?.plan ?? null,
  });
  const loaded = await loadOn(target, { ...request, set }, options);
  const dropped = request.set.filter((text) => !set.includes(text));
  if (dropped.length === 0) return loaded;
  const changes = dropped.map((text): PlanChange => ({ kind: "setting", name: settingName(text) }));
  return { written, fit: { ...loaded.fit, dropped, changes: [...changes, ...loaded.fit.changes] } };
}

/** A build on its own: in an upgrade or a comparison, it is also the previous one. */
async function sideOf(name: string, request: PlanRequest, options: LoadSuiteOptions): Promise<Side> {
  const kinds = options.registry.targets;
  const target = readTarget(name, kinds, "suite");
  const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
  // Loading a suite runs no program that only its file names.
  const mayRun = options.trust === true || [...(options.target ?? []), options.against].includes(name);
  const acceptsFlag = await kinds.find((kind) => kind.name === target.kind)?.flagSupport?.(target, context, mayRun);
  const prospectWith = async (set: readonly string[]): Promise<Prospect> => {
    const alone = { ...request, set, targets: [name], against: name };
    const loaded = await orRefusal(loadOn(name, alone, { ...options, refusesImpossible: true }));
    if (loaded instanceof Error) return "refused";
    return loaded.fit.whyUnfit === null ? "runs" : "skipped";
  };
  return { name, target, acceptsFlag: acceptsFlag ?? null, prospectWith };
}

/** Rejects as `load` does. */
async function loadOn(target: string, request: PlanRequest, options: LoadSuiteOptions): Promise<PlanOnTarget> {
  const { registry, runtime, refusesImpossible = false } = options;
  if (request.isBugPlan) return await loadBugPlan(target, request, options);
  const sides = sidesOf(target, request, options);
  const targets = sides.map((text) => readTarget(text, registry.targets, "suite"));
  const isFittable = request.argument !== "" && !SELF_CHECKS.includes(request.part) && targets.some(isFileTarget);
  const fitRequest = {
    argument: request.argument,
    options: planOptions(target, request, options),
    targets,
    purpose: purposeOf(request),
  };
  const loadOnAll = async (set: readonly string[]): Promise<LoadedPlan> => {
    // An upgrade is one run, which has both of its sides.
    const others = request.part === "upgrades" ? [] : sides.filter((side) => side !== target);
    for (const side of others) await load(side, { ...request, set }, options, whyImpossible);
    return await load(target, { ...request, set }, options, whyImpossible);
  };
  const fitted = isFittable ? await orRefusal(loadFitted(fitRequest, loadOnAll)) : null;
  if (fitted !== null && !(fitted instanceof Error)) {
    const { loaded, original, settings, changes, whyPointless } = fitted;
    const written = original ?? loaded;
    assert(written !== null, "a plan that does not run has an original");
    if (loaded !== null) accessOf(loaded, { runtime });
    return { written, fit: { plan: (loaded ?? written).plan, settings, changes, whyUnfit: whyPointless } };
  }
  const whyRefused = refusesImpossible || runtime !== undefined ? whyImpossible : whyOutsideProfile;
  const maySkip = request.skipsIfUnsupported === true;
  const whyInvalid = (loaded: LoadedPlan): string | null => whyRefused(maySkip ? withoutFaults(loaded) : loaded);
  const written = await load(target, request, options, whyInvalid).catch((error: Error) => {
    throw fitted ?? error;
  });
  accessOf(written, { runtime });
  // The baseline of a comparison needs an image too.
  if (runtime !== undefined && request.part === "compare" && request.against !== null)
    accessOf(await load(request.against, request, options, whyRefused), { runtime });
  const whyUnfit = maySkip && whyImpossible(withoutFaults(written)) === null ? whyImpossible(written) : null;
  return { written, fit: { plan: written.plan, settings: [], changes: [], whyUnfit } };
}

/** A plan that was changed to fit would no longer provoke its bug, so the target must take all of it. */
async function loadBugPlan(name: string, request: PlanRequest, options: LoadSuiteOptions): Promise<PlanOnTarget> {
  const written = await load(name, request, options, whyImpossible);
  const { plan } = written;
  accessOf(written, { runtime: options.runtime });
  // Where the flags are known, `bugPlanFor` spells them for the build.
  const hasKnownFlags = options.registry.targets.some((kind) => kind.name === plan.target.kind && kind.flagSupport);
  if (!hasKnownFlags && !canStartPlan({ target: plan.target, acceptsFlag: null }, plan))
    throw new PlanError(`${name} may lack the flags or users of ${request.argument}`);
  return { written, fit: { plan, settings: [], changes: [], whyUnfit: null } };
}

/** `skipIfUnsupported` covers only the faults of a plan. Nothing else in it may be impossible. */
function withoutFaults(loaded: LoadedPlan): LoadedPlan {
  return { ...loaded, plan: { ...loaded.plan, faults: [] } };
}

/** The builds that must get the same plan as `target`, including it. */
function sidesOf(target: string, request: PlanRequest, { isAgainstUnknown }: LoadSuiteOptions): readonly string[] {
  const { against } = request;
  if (against === null || isAgainstUnknown === true || !usesPrevious(request)) return [target];
  // All targets of such an entry are compared with the same runs of the previous build.
  return request.comparesPrevious ? [against, ...request.targets] : [against, target];
}

function purposeOf({ part, keepFaults }: PlanRequest): Purpose {
  if (part === "compare") return keepFaults ? "delayed-comparison" : "comparison";
  return part === "hunts" ? "hunt" : "run";
}

/** The options with which the entry's run on `target` loads its plan. */
function planOptions(target: string, request: PlanRequest, options: LoadSuiteOptions): PlanFileOptions {
  const { part, scale, set, against } = request;
  const isUpgrade = part === "upgrades";
  return {
    registry: options.registry,
    trust: options.trust,
    target: isUpgrade && against !== null && options.isAgainstUnknown !== true ? against : target,
    upgradeTo: isUpgrade ? target : undefined,
    runtime: options.runtime,
    acceptsCosts: part === "compare",
    seed: 0,
    set,
    scale: scaleOf(scale),
  };
}

/** Loads a plan exactly as its run will, so that an invalid plan is rejected before the suite starts. */
async function load(
  target: string,
  request: PlanRequest,
  options: LoadSuiteOptions,
  whyRefused: (loaded: LoadedPlan) => string | null,
): Promise<LoadedPlan> {
  const { part, argument, keepFaults } = request;
  if (part === "hunts") readLaunchedTarget(target, options.registry.targets, "a hunt");
  const settings = planOptions(target, request, options);
  const loaded =
    argument === "" && (part === "hunts" || part === "conformance")
      ? await loadPlanText(EMPTY_PLAN, part === "hunts" ? "hunt" : part, ".", settings)
      : await loadPlanFile(argument, settings);
  // Conformance sends its own requests, also those outside the target's profile.
  if (part === "conformance") return loaded;
  // A hunt draws its own faults, and a comparison injects at most the plan's delays.
  const isInjected = ({ fault }: PlannedFault): boolean =>
    part === "compare"
      ? keepFaults === true && kindOf(fault.kind, loaded.registry)?.onlyDelays === true
      : part !== "hunts";
  const reason = whyRefused({ ...loaded, plan: { ...loaded.plan, faults: loaded.plan.faults.filter(isInjected) } });
  if (reason !== null) throw new PlanError(reason);
  return loaded;
}
