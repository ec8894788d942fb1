/** A `PlanFinder` for tests. */
import { readFileSync } from "node:fs";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { shippedFile } from "../../../../src/harness/plan/shipped.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { PlanFinder } from "../../../../src/harness/series/suite/parse.ts";

/** Loads shipped plans without any overrides. */
export const findShipped: PlanFinder = async ({ argument }) => {
  const file = shippedFile(argument);
  if (file === null) return `there is no ${argument}`;
  return { argument, registry: BUILT_IN, plan: parsePlan(readFileSync(file, "utf8"), argument, () => 1, BUILT_IN) };
};
