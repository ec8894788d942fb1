import { randomInt } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { nearest } from "../../base/nearest.ts";
import { TextError } from "../../base/text.ts";
import { displayName, readTextFile, STANDARD_INPUT } from "../../env/node/text-files.ts";
import { CHECK_KINDS } from "../../harness/checks/catalogue.ts";
import { FAULT_KINDS } from "../../harness/faults/catalogue.ts";
import { RUN_FILES } from "../../harness/history/run-files.ts";
import { LOAD_KINDS } from "../../harness/load/catalogue.ts";
import { readThresholds } from "../../harness/metrics/thresholds.ts";
import type { Plan, ProxyChoice, Runtime, Target } from "../../harness/model/plan.ts";
import { mistakesIn, type PlanKinds, parsePlan } from "../../harness/plan/plan.ts";
import { type Scale, scaled } from "../../harness/plan/scale.ts";
import { PLAN_MAX_BYTES, PlanError, readPlanText } from "../../harness/plan/text.ts";
import { CommandError } from "./exit.ts";
import { noSuchPlan, shippedFile } from "./shipped-plans.ts";

/** Six digits: a seed that can be read out. */
const SEED_BOUND = 1_000_000;

/** What a plan can ask for. */
export const PLAN_KINDS: PlanKinds = { faults: FAULT_KINDS, load: LOAD_KINDS, checks: CHECK_KINDS };

/** What a command line says about a plan; null, or nothing, leaves it to the plan. */
export interface PlanOverrides {
  readonly target: Target | null;
  readonly runtime?: Runtime | undefined;
  readonly proxy?: ProxyChoice | undefined;
  readonly seed: number | null;
  /** Where an upgrade leads, as on the command line. */
  readonly upgradeTo?: string | undefined;
  /** Not for members that run already. */
  readonly scale?: Scale | undefined;
  /** Beside the plan's own. */
  readonly thresholds?: readonly string[] | undefined;
  /** A file with more of them. */
  readonly thresholdFile?: string | undefined;
}

/**
 * A plan from a file, from standard input ("-"), from a run's folder, or by name from the plans that ship with the package. What is set in
 * `overrides` replace the plan's own settings. `text`: the file's, if it has been read already. Throws `CommandError`.
 */
export async function loadPlan(argument: string, overrides: PlanOverrides, text?: string): Promise<Plan> {
  const file = findPlan(argument);
  if (file === null) throw new CommandError(noSuchPlan(argument));
  const plan = await readPlanFile(file, text);
  const target = overrides.target ?? plan.target;
  const members = target.kind === "endpoints" ? target.endpoints.length : plan.members;
  const runtime = overrides.runtime ?? plan.runtime;
  const proxy = overrides.proxy ?? plan.proxy;
  const limited = Object.values(plan.resources).some((limit) => limit !== null);
  if (limited && runtime === "process" && target.kind !== "endpoints")
    throw new CommandError(`${displayName(file)}: resources are limits of containers: run it with --runtime docker`);
  const faults =
    overrides.upgradeTo === undefined ? plan.faults : leadingTo(overrides.upgradeTo, plan, displayName(file));
  const other = { ...plan, faults, target, runtime, proxy, members, seed: overrides.seed ?? plan.seed };
  const asked = overrides.scale === undefined ? other : withScale(other, overrides.scale, displayName(file));
  const judged = withThresholds(asked, overrides.thresholds ?? [], "--threshold");
  const { thresholdFile } = overrides;
  if (thresholdFile === undefined) return judged;
  return withThresholds(judged, await readThresholdFile(thresholdFile), displayName(thresholdFile));
}

function leadingTo(to: string, { faults }: Plan, file: string): Plan["faults"] {
  const isUpgrade = ({ fault }: Plan["faults"][number]): boolean => fault.kind === "upgrade";
  if (!faults.some(isUpgrade))
    throw new CommandError(`${file}: no upgrade among its faults, so --upgrade-to has no place`);
  return faults.map((one) => (isUpgrade(one) ? { ...one, fault: { ...one.fault, to } } : one));
}

function withScale(plan: Plan, scale: Scale, file: string): Plan {
  if (scale.members !== undefined && plan.target.kind === "endpoints")
    throw new CommandError("--members is for members that faultline launches: these endpoints run already");
  const asked = scaled(plan, scale);
  if (asked === null)
    throw new CommandError(`${file}: --rate and --duration change open phases (a rate), and there is none`);
  const mistakes = mistakesIn(asked, PLAN_KINDS);
  if (mistakes.length > 0)
    throw new CommandError(
      mistakes.map(({ path, message }) => `${file}, as asked for: ${path.join(".")}: ${message}`).join("\n"),
    );
  return asked;
}

/** A list of them, or a map with such a list under `thresholds`, as plans have it. Rejects with `CommandError`. */
export async function readThresholdFile(file: string): Promise<readonly string[]> {
  const written = await readFile(file, (text) => readPlanText(text, displayName(file), "list of thresholds"));
  const { thresholds = written.value } = (written.value ?? {}) as { readonly thresholds?: unknown };
  const misspelt = Object.keys(thresholds ?? {}).find((key) => nearest(key, ["thresholds"]) !== null);
  if (misspelt !== undefined)
    throw new CommandError(
      written.refusal([{ path: [misspelt], message: "unknown setting; did you mean thresholds?" }]).message,
    );
  if (!Array.isArray(thresholds) || !thresholds.every((one) => typeof one === "string"))
    throw new CommandError(`${displayName(file)}: a list is wanted, with lines such as "- put.steady.p99 < 50ms"`);
  return thresholds;
}

function withThresholds(plan: Plan, thresholds: readonly string[], from: string): Plan {
  if (thresholds.length === 0) return plan;
  const { mistakes } = readThresholds({ ...plan, thresholds });
  if (mistakes.length > 0) throw new CommandError(mistakes.map(({ message }) => `${from}: ${message}`).join("\n"));
  return { ...plan, thresholds: [...(plan.thresholds ?? []), ...thresholds] };
}

/** The file that `loadPlan` reads for `argument`; null if there is none. */
export function findPlan(argument: string): string | null {
  if (argument === "") return null;
  if (argument === STANDARD_INPUT) return argument;
  if (existsSync(argument) && !statSync(argument).isDirectory()) return argument;
  const recorded = join(argument, RUN_FILES.plan);
  return existsSync(recorded) ? recorded : shippedFile(argument);
}

function readPlanFile(file: string, known?: string): Promise<Plan> {
  return readFile(file, (text) => parsePlan(text, displayName(file), () => randomInt(SEED_BOUND), PLAN_KINDS), known);
}

/** Hands a file's text, or the `known` one, to `read`. What is wrong with the file, or with its text, is a `CommandError`. */
export async function readFile<Read>(
  file: string,
  read: (text: string) => Read | Promise<Read>,
  known?: string,
): Promise<Read> {
  try {
    return await read(known ?? (await readTextFile(file, PLAN_MAX_BYTES)));
  } catch (error) {
    if (error instanceof PlanError || error instanceof TextError) throw new CommandError(error.message);
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    throw new CommandError(`${displayName(file)} cannot be read: ${message}`);
  }
}
