/** A `PlanFinder` for tests. */
import { readFileSync } from "node:fs";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { shippedFile } from "../../../src/harness/plan/shipped.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { fingerprintOf } from "../../../src/harness/suite/file/fingerprint.ts";
import type { PlanFinder } from "../../../src/harness/suite/file/parse.ts";

/** Loads shipped plans without any overrides. */
export const findShipped: PlanFinder = async (target, { argument, set }) => {
  const file = shippedFile(argument === "" ? "steady" : argument);
  if (file === null) return `there is no ${argument}`;
  const plan = parsePlan(readFileSync(file, "utf8"), argument, () => 1, BUILT_IN);
  const fit = { target, written: plan, plan, set, changes: [], fingerprint: fingerprintOf(plan, BUILT_IN) };
  return { argument, registry: BUILT_IN, fit };
};
