/** Finds and reads a suite file, loads its plans, and applies the command line's overrides. */

import { dirname, join, resolve } from "node:path";
import { pathArgument } from "../../base/shell-word.ts";
import { displayName, STANDARD_INPUT } from "../../env/node/text-files.ts";
import type { Target } from "../model/plan.ts";
import { mustKeepPromises, whyPromisesLess } from "../plan/concessions.ts";
import { PlanError } from "../plan/error.ts";
import { asShipped, noSuchSuite, renamedPlan, shippedFile } from "../plan/shipped.ts";
import { readTarget } from "../plan/target.ts";
import { isFile } from "../plugins/files.ts";
import { orRefusal } from "../run/fit/load.ts";
import { findPlan, readInputFile, readThresholdFile } from "../run/plan-file.ts";
import { IMAGE_NEEDS_DOCKER, isImageTarget } from "../targets/image-spec.ts";
import { fingerprintOf, isRevisedSinceRelease } from "./file/fingerprint.ts";
import { withKnownFile } from "./file/known-file.ts";
import { type FoundPlan, type PlanFinder, parseSuite } from "./file/parse.ts";
import { withThresholds } from "./file/thresholds.ts";
import type { EntryOptions, PlanRequest } from "./fit/entry-plan.ts";
import { withFittedEntries } from "./fit/fitted-entries.ts";
import { fitToTarget } from "./fit/losses.ts";
import { withPromisedFailover } from "./fit/stretch.ts";
import { usesPrevious } from "./kinds/catalogue.ts";
import { decidersOf } from "./result/requests.ts";
import { withBudget } from "./start/budget.ts";
import type { ListedSuite, Suite, SuiteOverrides } from "./suite.ts";

/** The command-line options that affect how a suite is loaded. */
export interface LoadSuiteOptions extends EntryOptions, Pick<SuiteOverrides, "history"> {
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
  const overrides = { targets: target, against, history: options.history };
  const parsed = await parseSuite(text, displayName(file), find, overrides, kinds, {
    folder,
    trust: options.trust === true,
    isShipped: file !== STANDARD_INPUT && asShipped(resolve(file)) !== null,
  });
  const concessions = options.isAgainstUnknown === true ? [] : allowedConcessions(parsed, options);
  let suite: ListedSuite = {
    ...parsed,
    label,
    runtime: options.runtime,
    proxy: options.proxy,
    pluginArguments,
    access: options.access,
    ...(concessions.length > 0 && { concessions }),
  };
  for (const known of options.known ?? []) suite = await withKnownFile(suite, known, kinds, target !== null);
  const fitted = thresholds === undefined ? withFittedEntries(suite) : await withThresholdFile(suite, thresholds);
  refuseImagesOutsideDocker(fitted);
  return withBudget(fitted, budget ?? fitted.budgetMs);
}

/** Throws `PlanError`, because every run on such a target would be refused. */
function refuseImagesOutsideDocker({ entries, against }: Suite): void {
  for (const entry of entries.filter(({ plan }) => plan.runtime !== "docker")) {
    const builds = against !== null && usesPrevious(entry) ? [entry.target, against] : [entry.target];
    const image = builds.find(isImageTarget);
    if (image !== undefined) throw new PlanError(`faultline: ${image}: ${IMAGE_NEEDS_DOCKER}`);
  }
}

/**
 * Adds the thresholds of a file. A threshold that applies to no fitted plan is an error, because the user has named the
 * file together with the targets.
 */
async function withThresholdFile(suite: ListedSuite, file: string): Promise<Suite> {
  const texts = await readThresholdFile(file);
  const requests = texts.map((name) => ({ kind: "threshold", name }) as const);
  const extended = withThresholds({ ...suite, requests: [...suite.requests, ...requests] }, texts);
  const fitted = withFittedEntries(extended.suite);
  const lost = requests.filter((request) => decidersOf(request, fitted).length === 0).map(({ name }) => name);
  const messages =
    extended.errors.length > 0
      ? extended.errors.map(({ message }) => message)
      : lost.map((text) => `${text}: no plan has this metric once it is fitted to the target`);
  if (messages.length === 0) return fitted;
  throw new PlanError(messages.map((message) => `${displayName(file)}: ${message}`).join("\n"));
}

/** What each target gives up of the previous build's promises. Throws `PlanError` for one that must keep them. */
function allowedConcessions(suite: ListedSuite, options: LoadSuiteOptions): readonly string[] {
  const { against } = suite;
  if (against === null) return [];
  const compared = suite.entries.filter(usesPrevious);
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
  return async (target, request) => {
    const beside = join(folder, request.argument);
    // Only the plan is renamed: the entry keeps its name, by which the history and `known` refer to it.
    const named = isFile(request.argument) ? request.argument : (renamedPlan(request.argument) ?? request.argument);
    // The run gets this as an argument, and a file may be named like an option, such as `--trust`.
    const argument = pathArgument(isFile(beside) ? beside : named);
    const found = await orRefusal(planOn(target, { ...request, argument }, options));
    return found instanceof Error ? (found.message.split("\n", 1)[0] as string) : found;
  };
}

async function planOn(target: string, request: PlanRequest, options: LoadSuiteOptions): Promise<FoundPlan> {
  const { argument } = request;
  const { registry, ...fitted } = await fitToTarget(target, request, options);
  const fit = await withPromisedFailover(fitted, target, request, options);
  const shipped = shippedFile(argument);
  // Releases without fingerprints had neither option for suites, so their runs are no baseline for runs that use one.
  const hasOption = options.runtime !== undefined || options.proxy !== undefined;
  // Only a history needs to know, and it takes a second parse of the plan.
  const isRevised =
    options.sendsNothing !== true &&
    (hasOption || (shipped !== null && shipped === findPlan(argument) && isRevisedSinceRelease(shipped)));
  const fingerprint = { ...fingerprintOf(fit.plan, registry), ...(isRevised && { isRevised }) };
  return { argument, registry, fit: { ...fit, target, fingerprint } };
}
