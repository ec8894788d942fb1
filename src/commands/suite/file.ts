import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { displayName, STANDARD_INPUT } from "../../env/node/text-files.ts";
import type { Plan } from "../../harness/model/plan.ts";
import { noSuchSuite, shippedFile } from "../../harness/plan/shipped.ts";
import { parseTarget } from "../../harness/plan/target.ts";
import { PlanError } from "../../harness/plan/text.ts";
import { loadPlanFile, readInputFile, readThresholdFile } from "../../harness/run/plan-file.ts";
import { type PlanFinder, type PlanWanted, parseSuite } from "../../harness/series/suite/parse.ts";
import type { Suite } from "../../harness/series/suite/suite.ts";
import { withThresholds } from "../../harness/series/suite/thresholds.ts";
import { accessOf } from "../run/endpoints.ts";
import { scaleOf } from "../run/scale-options.ts";
import { CommandError } from "../shared/exit.ts";

/** What a command line says about a suite. */
export interface SuiteAsked {
  readonly target?: readonly string[];
  readonly against?: string;
  /** Milliseconds. */
  readonly budget?: number;
  /** A file. */
  readonly thresholds?: string;
  readonly label?: string;
}

/** A suite from a file, from standard input ("-"), or by name from those that ship. Rejects with `CommandError`. */
export async function loadSuite(argument: string, asked: SuiteAsked, known?: string): Promise<Suite> {
  const { target = null, against = null, budget, thresholds, label = null } = asked;
  const file = findSuite(argument);
  if (file === null) throw new CommandError(noSuchSuite(argument));
  const find = finderIn(file === STANDARD_INPUT ? "." : dirname(file));
  const text = known ?? (await readInputFile(file));
  const parsed = await parseSuite(text, displayName(file), find, { targets: target, against });
  const suite = { ...parsed, budgetMs: budget ?? parsed.budgetMs, label };
  if (thresholds === undefined) return suite;
  const judged = withThresholds(suite, await readThresholdFile(thresholds));
  if (judged.mistakes.length === 0) return judged.suite;
  throw new CommandError(judged.mistakes.map(({ message }) => `${displayName(thresholds)}: ${message}`).join("\n"));
}

function findSuite(argument: string): string | null {
  if (argument === "") return null;
  if (argument === STANDARD_INPUT || isFile(argument)) return argument;
  return shippedFile(argument);
}

/** Finds plans as `faultline run` does, and first those that lie beside the suite. */
function finderIn(folder: string): PlanFinder {
  return async (wanted) => {
    const beside = join(folder, wanted.argument);
    const argument = isFile(beside) ? beside : wanted.argument;
    try {
      const [plan] = await Promise.all(wanted.targets.map((target) => load(argument, target, wanted)));
      return plan === undefined ? "no target" : { plan, argument };
    } catch (error) {
      if (error instanceof CommandError || error instanceof PlanError) return error.message.split("\n", 1)[0] as string;
      throw error;
    }
  };
}

/** As it will run: what cannot is to be known now, and not in the middle of a night. */
async function load(argument: string, target: string, { part, scale, against }: PlanWanted): Promise<Plan> {
  const isUpgrade = part === "upgrades";
  const { plan, registry } = await loadPlanFile(argument, {
    target: parseTarget(isUpgrade && against !== null ? against : target),
    upgradeTo: isUpgrade ? target : undefined,
    seed: 0,
    scale: scaleOf(scale),
  });
  accessOf({ plan, registry }, {});
  return plan;
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}
