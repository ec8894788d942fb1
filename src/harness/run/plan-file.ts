/** Finds and reads plan and threshold files, and assembles the plan that a run executes. */

import { randomInt } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { nearest } from "../../base/nearest.ts";
import { shellWord } from "../../base/shell-word.ts";
import { TextError } from "../../base/text.ts";
import { displayName, readTextFile, STANDARD_INPUT } from "../../env/node/text-files.ts";
import { refuseUntrustedApps, withAppsIn } from "../apps/plan/apps.ts";
import { withStandardMeasures } from "../model/old-spellings.ts";
import { isFileTarget, type Plan, type Target } from "../model/plan.ts";
import { ONLY_ITS_TEST_REPEATS } from "../model/tests.ts";
import { defaultChecks } from "../plan/checks.ts";
import { PlanError } from "../plan/error.ts";
import { isFields } from "../plan/json-schema.ts";
import { refuseUntrustedEnv } from "../plan/member-env.ts";
import { refuseUntrustedFlags } from "../plan/member-flags.ts";
import { type PlanOverrides, withOverrides, withThresholds } from "../plan/overrides.ts";
import { parsePlan, pluginsNamedIn } from "../plan/plan.ts";
import {
  refuseRedacted,
  secretsInSetting,
  withholdInError,
  withholdSettings,
  withSuppliedVariables,
} from "../plan/secrets.ts";
import { isSet } from "../plan/settings.ts";
import { noSuchPlan, shippedFile } from "../plan/shipped.ts";
import { formatTarget, readTarget } from "../plan/target.ts";
import { PLAN_MAX_BYTES, readPlanText } from "../plan/text.ts";
import { messageOf, PluginError } from "../plugins/error.ts";
import { loadNamedPlugins, type NamedPlugins } from "../plugins/load.ts";
import { BUILT_IN, type Registry } from "../registry.ts";
import { secretsIn } from "../secrets/find.ts";
import { addSecrets, addSecretsOfPlan } from "../secrets/known.ts";
import { findConfined, requireConfined } from "../stored/confined-path.ts";
import { RUN_FILES } from "../stored/run-files.ts";
import { absoluteTarget, locatedTarget, refuseUntrusted } from "../targets/file/consent.ts";
import { isTargetPath } from "../targets/file/kind.ts";
import { isImageTarget } from "../targets/image-spec.ts";
import { isSourceTarget } from "../targets/source/spec.ts";
import { unpackFiles } from "./embedded-files.ts";
import { withTestedBuild } from "./tested-source.ts";

/** Random seeds have at most six digits, so that they are easy to copy. */
const SEED_BOUND = 1_000_000;
const ONLY_COMPARED =
  "has `costs`, which need two builds: pass it to `faultline compare A B --plan`, or list it under a suite's `compare`";

export interface PlanFileOptions extends PlanOverrides {
  /** Values of `--set`: "PATH=VALUE". They are part of the plan, so the other overrides apply to their result. */
  readonly set?: readonly string[] | undefined;
  /** A file with more thresholds. */
  readonly thresholdFile?: string | undefined;
  /** The kinds of target, fault, workload and check that the plan may name. Default: the built-in ones. */
  readonly registry?: Registry | undefined;
  /** The user's consent to the plan's plugins, targets, commands, variables and flags. Default: false. */
  readonly trust?: boolean | undefined;
  /** Whether the caller can use a plan with `costs`, which has no phases to run. Default: false. */
  readonly acceptsCosts?: boolean | undefined;
  /** The file's content, if the caller has read it already. */
  readonly text?: string | undefined;
}

/** A validated plan, and the registry that has every kind that it names. */
export interface LoadedPlan {
  readonly plan: Plan;
  readonly registry: Registry;
  /** The plan lists no checks, so a run may leave out one for which its user lacks the right. Default: false. */
  readonly hasDefaultChecks?: boolean | undefined;
}

export function randomSeed(): number {
  return randomInt(SEED_BOUND);
}

/**
 * Loads a plan from a file, from standard input ("-"), from a run folder, or by the name of a shipped plan, and applies
 * the overrides. Rejects with `PlanError`.
 */
export async function loadPlanFile(argument: string, options: PlanFileOptions = {}): Promise<LoadedPlan> {
  const file = findPlan(argument);
  if (file === null) throw new PlanError(noSuchPlan(argument));
  const text = options.text ?? (await readInputFile(file));
  const { plan, ...rest } = await loadPlanText(text, displayName(file), dirname(file), options);
  return { plan: withTestedBuild(plan, file), ...rest };
}

/** Like `loadPlanFile`, for a plan's text. `name` identifies it in errors; plugin paths are relative to `folder`. */
export async function loadPlanText(
  text: string,
  name: string,
  folder: string,
  options: PlanFileOptions,
): Promise<LoadedPlan> {
  const { trust = false, thresholdFile, set = [] } = options;
  const written = readPlanText(text, name).value;
  if (isFields(written) && written["isOfTest"] === true) throw new PlanError(`${name}: ${ONLY_ITS_TEST_REPEATS}`);
  // An error about an invalid plan may quote its secrets.
  addSecrets([...set.flatMap(secretsInSetting), ...secretsIn(written)]);
  refuseOverridden(set, options);
  const source = set.length === 0 ? name : `${name} with ${set.map((one) => one.split("=")[0]).join(", ")}`;
  // A target file on the command line is relative to the working directory.
  const origin = { folder: isSet(set, "target") ? "." : folder, source, trust };
  const named = { paths: pluginsNamedIn(text, name), folder, source: name, trust };
  const registry = await loadNamedPlugins(options.registry ?? BUILT_IN, named);
  const upgradeTo = options.upgradeTo === undefined ? undefined : absoluteTarget(options.upgradeTo, ".");
  const overrides = { ...options, upgradeTo };
  let plan: Plan;
  try {
    const retarget = (target: string | undefined): string | undefined =>
      targetToParse(target, origin, options.target ?? null, registry);
    const locateUpgrade = (target: string): string => absoluteTarget(target, folder);
    const parsed = parsePlan(text, name, randomSeed, registry, { set, retarget, locateUpgrade });
    if (parsed.costs !== undefined && options.acceptsCosts !== true)
      throw new PlanError(`plan ${parsed.name} ${ONLY_COMPARED}`);
    plan = withOverrides(withAppsIn(parsed, folder), overrides, registry, name);
  } catch (error) {
    if (error instanceof Error) withholdInError(error, written, set);
    // A plugin's settings schema runs inside the plan's, where it cannot be wrapped.
    if (error instanceof PlanError || registry === BUILT_IN) throw error;
    throw new PluginError(`${name}: a plugin failed while the plan was validated: ${messageOf(error)}`);
  }
  if (trust) plan = withSuppliedVariables(plan, process.env);
  addSecretsOfPlan(plan);
  withholdSettings(set);
  if (!trust) refuseUntrustedSources({ plan, registry }, overrides, source);
  if (!trust) refuseUntrustedApps(plan, source);
  if (trust && plan.apps !== undefined) unpackFiles(text, name, folder);
  if (!trust) refuseUntrustedEnv(plan, source);
  if (!trust) refuseUntrustedFlags(plan, source);
  refuseRedacted(plan, source);
  const hasDefaultChecks = !isSet(set, "checks") && !listsChecks(written, { plan, registry });
  if (thresholdFile !== undefined)
    plan = withThresholds(plan, await readThresholdFile(thresholdFile), displayName(thresholdFile));
  return { plan, registry, hasDefaultChecks };
}

/** Whether the plan as written chooses its checks. A plan.json, whose `target` is a map, also lists the defaults. */
function listsChecks(written: unknown, { plan, registry }: LoadedPlan): boolean {
  if (!isFields(written) || written["checks"] == null) return false;
  return !isFields(written["target"]) || !isDeepStrictEqual(plan.checks, defaultChecks(plan, registry));
}

/** Throws `PlanError` if the plan would build source code, or run an image or a target file, that no override names. */
function refuseUntrustedSources({ plan, registry }: LoadedPlan, overrides: PlanOverrides, source: string): void {
  const initial = formatTarget(plan.target, registry.targets);
  if (overrides.target == null && (isSourceTarget(initial) || isImageTarget(initial))) refuseUntrusted(initial, source);
  const others = plan.faults.flatMap(
    ({ fault }) => registry.faults.find(({ name }) => name === fault.kind)?.programs?.(fault) ?? [],
  );
  for (const text of others)
    if (text !== overrides.upgradeTo) refuseUntrusted(text, source, `--upgrade-to ${shellWord(text)} or --trust`);
}

/** Throws `PlanError` for a setting that another override would silently replace. */
function refuseOverridden(set: readonly string[], { target, runtime, proxy, scale }: PlanOverrides): void {
  const overrides = { target, runtime, proxy, members: scale?.members, "clients.workers": scale?.workers };
  const [path] = Object.entries(overrides).find(([path, value]) => value != null && isSet(set, path)) ?? [];
  if (path !== undefined) throw new PlanError(`cannot set ${path}: the command or another of its options decides it`);
}

/**
 * The target to parse a plan with. A target file decides which members a fault may name, so one that overrides the
 * plan's target takes its place at once. One that the plan names needs consent, and is not even read if overridden.
 */
function targetToParse(
  named: string | undefined,
  { folder, source, trust }: Omit<NamedPlugins, "paths">,
  override: Target | string | null,
  { targets }: Registry,
): string | undefined {
  const namesFile = named !== undefined && isTargetPath(named);
  if (override !== null) {
    const target = typeof override === "string" ? readTarget(override, targets, "faultline: --target") : override;
    return namesFile || isFileTarget(target) ? formatTarget(target, targets) : named;
  }
  if (!namesFile) return named;
  const located = locatedTarget(named, folder);
  if (!trust) refuseUntrusted(located, source);
  return located;
}

/** Reads a YAML list of thresholds, or a map with such a list under `thresholds`. Rejects with `PlanError`. */
export async function readThresholdFile(file: string): Promise<readonly string[]> {
  const written = readPlanText(await readInputFile(file), displayName(file), "list of thresholds");
  const { thresholds = written.value } = (written.value ?? {}) as { readonly thresholds?: unknown };
  const misspelt = Object.keys(thresholds ?? {}).find((key) => nearest(key, ["thresholds"]) !== null);
  if (misspelt !== undefined)
    throw written.toError([{ path: [misspelt], message: "unknown setting; did you mean thresholds?" }]);
  if (!Array.isArray(thresholds) || !thresholds.every((one) => typeof one === "string"))
    throw new PlanError(`${displayName(file)}: expected a list, with lines such as "- put.steady.p99 < 50ms"`);
  return thresholds.map(withStandardMeasures);
}

/** The file that `loadPlanFile` reads for `argument`, or null if there is none. */
export function findPlan(argument: string): string | null {
  if (argument === "") return null;
  if (argument === STANDARD_INPUT || PIPED_INPUTS.has(argument)) return argument;
  if (existsSync(argument) && !statSync(argument).isDirectory()) return argument;
  const recorded = requireConfined(argument, RUN_FILES.plan);
  if (existsSync(recorded)) return recorded;
  // The commands in a report name its folder, of which a CI job's artifact has only the report and the pack.
  return shippedFile(argument) ?? findConfined(argument, RUN_FILES.pack, "file");
}

/** The `text` for a caller that loads a plan several times, which standard input or a pipe would not allow. */
export async function readPlanOnce(argument: string): Promise<string | undefined> {
  const file = findPlan(argument);
  return file === null ? undefined : await readInputFile(file);
}

/** The texts that cannot be read a second time, by file. A command that executes itself again passes them on. */
export const PIPED_INPUTS: Map<string, string> = new Map();

/** Whether the file cannot be read again. That includes /dev/fd/N, which means something else in another process. */
function isPiped(file: string): boolean {
  if (file === STANDARD_INPUT || /^\/(dev|proc\/self)\/fd\//.test(file)) return true;
  return statSync(file, { throwIfNoEntry: false })?.isFile() === false;
}

/** Reads a plan, suite or threshold file, or standard input ("-"). Rejects with `PlanError`. */
export async function readInputFile(file: string): Promise<string> {
  try {
    const text = PIPED_INPUTS.get(file) ?? (await readTextFile(file, PLAN_MAX_BYTES));
    if (isPiped(file)) PIPED_INPUTS.set(file, text);
    return text;
  } catch (error) {
    if (error instanceof TextError) throw new PlanError(error.message);
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    throw new PlanError(`cannot read ${displayName(file)}: ${message}`);
  }
}
