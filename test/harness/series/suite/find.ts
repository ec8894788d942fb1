import { readFileSync } from "node:fs";
import { PLAN_KINDS } from "../../../../src/commands/shared/plan-file.ts";
import { shippedFile } from "../../../../src/commands/shared/shipped-plans.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import type { PlanFinder } from "../../../../src/harness/series/suite/parse.ts";

/** Plans that ship, as they are. */
export const findShipped: PlanFinder = async ({ argument }) => {
  const file = shippedFile(argument);
  if (file === null) return `there is no ${argument}`;
  return { argument, plan: parsePlan(readFileSync(file, "utf8"), argument, () => 1, PLAN_KINDS) };
};
