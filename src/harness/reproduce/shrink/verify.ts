/**
 * Keeps shrinking from turning a plan into one whose `verify` fails for a correct application too. The command expects
 * the work of all instances to be done, and its exit code does not tell unfinished work from a bug.
 */

import { isDeepStrictEqual } from "node:util";
import { APP_VERIFY } from "../../apps/checks/verify.ts";
import { loadDurationMs } from "../../model/plan.ts";
import { hasVerify } from "../trials/controls.ts";
import { lengthenedTo } from "./schedule.ts";
import type { ShrinkOptions } from "./shrink.ts";

/** Returns the options with the limits that the plan's `verify` needs. */
export function respectingVerify(options: ShrinkOptions): ShrinkOptions {
  const { plan: original, check, checksOf, linesOf } = options;
  if (!hasVerify(original)) return options;
  // Another failure may need less time than `verify` does, so the result goes without that check.
  if (check !== APP_VERIFY.name)
    return { ...options, checksOf: (plan) => checksOf(plan).filter((name) => name !== APP_VERIFY.name) };
  return {
    ...options,
    // A control run cannot show that a shorter plan is long enough, because faults delay a correct application too.
    adjust: (plan) => lengthenedTo(plan, loadDurationMs(original)),
    // One application's `verify` may expect the work of another.
    linesOf: (plan) => (isDeepStrictEqual(plan.apps, original.apps) ? linesOf(plan) : null),
  };
}
