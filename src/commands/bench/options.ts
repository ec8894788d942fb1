/** The options that several benchmarks share. */
import { Option } from "commander";
import type { BenchTarget } from "../../harness/bench/target.ts";
import { isExternal } from "../../harness/model/plan.ts";
import { type AccessOptions, accessOf } from "../../harness/run/access.ts";
import type { LoadedPlan } from "../../harness/run/plan-file.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { parseTime } from "../shared/option-values.ts";

export const DEFAULT_OUT = "reports";
const BUDGET_MAX_MS = 24 * 3_600_000;

export function parseBudget(text: string): number {
  return parseTime(text, 0, BUDGET_MAX_MS, "must be at most 24h");
}

/** `--target`, which may be repeated or list several targets. Its value is in the option `targets`. */
export function targetsOption(ifAbsent: string): Option {
  const description = `the stores to test, comma-separated or repeated (default: ${ifAbsent}): ${TARGET_FORMS}`;
  return new Option("--target, --targets <list>", description).argParser((text, before: readonly string[] = []) => {
    // An external cluster is itself a comma-separated list, so it extends to the end of the text.
    const [, listed = "", endpoints] = /^(.*?)(?:(?:^|,)(endpoints=.*))?$/s.exec(text) ?? [];
    const launched = listed === "" && endpoints !== undefined ? [] : listed.split(",");
    return [...new Set([...before, ...launched, ...(endpoints === undefined ? [] : [endpoints])])];
  });
}

/**
 * Adds the credentials to each external target. If there is none, the access options are rejected as `run` rejects
 * them. Throws `PlanError`.
 */
export function withAccess(
  targets: readonly (LoadedPlan & { readonly name: string })[],
  options: AccessOptions,
): readonly BenchTarget[] {
  const hasExternal = targets.some(({ plan }) => isExternal(plan.target));
  return targets.map((one) => ({
    ...one,
    access: accessOf(one, hasExternal && !isExternal(one.plan.target) ? {} : options),
  }));
}

/** `[flag, value]` for the command line that repeats a benchmark, or nothing if the option was not given. */
export function argument(flag: string, value: string | number | undefined): readonly string[] {
  return value === undefined ? [] : [flag, String(value)];
}

/** Like `argument`, for a duration. */
export function timeArgument(flag: string, ms: number | undefined): readonly string[] {
  return argument(flag, ms === undefined ? undefined : `${ms / 1000}s`);
}
