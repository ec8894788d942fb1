import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { displayName, STANDARD_INPUT } from "../../env/node/text-files.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { scaleOf } from "../../harness/plan/scale.ts";
import { noSuchSuite, shippedFile } from "../../harness/plan/shipped.ts";
import { readTarget } from "../../harness/plan/target.ts";
import { PlanError } from "../../harness/plan/text.ts";
import type { Registry } from "../../harness/registry.ts";
import {
  type LoadedPlan,
  type LoadPlanOptions,
  loadPlanFile,
  readInputFile,
  readThresholdFile,
} from "../../harness/run/plan-file.ts";
import { type PlanFinder, type PlanWanted, parseSuite } from "../../harness/series/suite/parse.ts";
import type { Suite } from "../../harness/series/suite/suite.ts";
import { withThresholds } from "../../harness/series/suite/thresholds.ts";
import { accessOf } from "../run/endpoints.ts";
import { exitCodeOf } from "../shared/exit.ts";

/** What a command line says about a suite. */
export interface SuiteAsked extends Pick<LoadPlanOptions, "trust"> {
  readonly registry: Registry;
  readonly target?: readonly string[];
  readonly against?: string;
  /** Milliseconds. */
  readonly budget?: number;
  /** A file. */
  readonly thresholds?: string;
  readonly label?: string;
  /** The flags that stand for `registry` and `trust`. */
  readonly pluginArguments?: readonly string[];
}

/** A suite from a file, from standard input ("-"), or by name from those that ship. Rejects with `PlanError`. */
export async function loadSuite(argument: string, asked: SuiteAsked, known?: string): Promise<Suite> {
  const { target = null, against = null, budget, thresholds, label = null, pluginArguments = [] } = asked;
  const kinds = asked.registry.targets;
  for (const text of target ?? []) readTarget(text, kinds, "faultline: --target");
  if (against !== null) readTarget(against, kinds, "faultline: --against");
  const file = findSuite(argument);
  if (file === null) throw new PlanError(noSuchSuite(argument));
  const find = finderIn(file === STANDARD_INPUT ? "." : dirname(file), asked);
  const text = known ?? (await readInputFile(file));
  const parsed = await parseSuite(text, displayName(file), find, { targets: target, against }, kinds);
  const suite = { ...parsed, budgetMs: budget ?? parsed.budgetMs, label, pluginArguments };
  if (thresholds === undefined) return suite;
  const judged = withThresholds(suite, await readThresholdFile(thresholds));
  if (judged.mistakes.length === 0) return judged.suite;
  throw new PlanError(judged.mistakes.map(({ message }) => `${displayName(thresholds)}: ${message}`).join("\n"));
}

function findSuite(argument: string): string | null {
  if (argument === "") return null;
  if (argument === STANDARD_INPUT || isFile(argument)) return argument;
  return shippedFile(argument);
}

/** Finds plans as `faultline run` does, and first those that lie beside the suite. */
function finderIn(folder: string, asked: SuiteAsked): PlanFinder {
  return async (wanted) => {
    const beside = join(folder, wanted.argument);
    const argument = isFile(beside) ? beside : wanted.argument;
    try {
      const [loaded] = await Promise.all(wanted.targets.map((target) => load(argument, target, wanted, asked)));
      return loaded === undefined ? "no target" : { ...loaded, argument };
    } catch (error) {
      if (exitCodeOf(error) === EXIT.usage) return (error as Error).message.split("\n", 1)[0] as string;
      throw error;
    }
  };
}

/** As it will run: what cannot is to be known now, and not in the middle of a night. */
async function load(argument: string, target: string, wanted: PlanWanted, asked: SuiteAsked): Promise<LoadedPlan> {
  const { part, scale, against } = wanted;
  const isUpgrade = part === "upgrades";
  const loaded = await loadPlanFile(argument, {
    registry: asked.registry,
    trust: asked.trust,
    target: isUpgrade && against !== null ? against : target,
    upgradeTo: isUpgrade ? target : undefined,
    seed: 0,
    scale: scaleOf(scale),
  });
  accessOf(loaded, {});
  return loaded;
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}
