/**
 * How much work tests do. The tier `unit` is quick: it tries few random cases and leaves out slow tests. The tier
 * `thorough` runs the unit tests that import this file again, in full.
 *
 * The seed is fixed, so that tests are deterministic. `FAULTLINE_SEED=7` gives fast-check another seed,
 * `FAULTLINE_SEED=7x20` also multiplies the number of runs by 20, and `new` in place of the number picks a random seed,
 * which a failing test prints.
 */
import { test } from "node:test";

const IS_QUICK = process.env["FAULTLINE_TEST_QUICK"] === "1";
const QUICK_DIVISOR = 10;
const QUICK_RUNS_MIN = 10;

const [seed = "1", times = "1"] = (process.env["FAULTLINE_SEED"] ?? "1").split("x");
if (!(seed === "new" || Number.isSafeInteger(Number(seed))) || !(Number(times) >= 1))
  throw new Error(`FAULTLINE_SEED="${process.env["FAULTLINE_SEED"]}": expected a value such as 7, 7x20, new or newx20`);

/** Null asks for a random seed. */
export const SEED = seed === "new" ? null : Number(seed);

/** The number of random cases to try, for a test whose full number is `count`. */
export function runs(count: number): number {
  const few = Math.max(Math.ceil(count / QUICK_DIVISOR), Math.min(count, QUICK_RUNS_MIN));
  return (IS_QUICK ? few : count) * Number(times);
}

/** Declares a test of the tier `thorough`: one that takes half a second or more, and cannot do with fewer cases. */
export function slowTest(...args: Parameters<typeof test>): void {
  if (!IS_QUICK) test(...args);
}
