/**
 * fast-check, configured for this project; always import it from here. By default fast-check limits a list with
 * `maxLength: 60` to 10 items (5 on average), which hides bugs that need longer sequences, so here `maxLength` is
 * honoured.
 *
 * The seed is fixed, so that tests are deterministic. `FAULTLINE_SEED=7` selects another seed, `FAULTLINE_SEED=7x20`
 * also multiplies the number of runs by 20, and `new` in place of the number picks a random seed, which a failing test
 * prints.
 */
import fc, { type IProperty, type IRawProperty, type Parameters } from "fast-check";

const DEFAULT_RUNS = 100;
const [seed = "1", times = "1"] = (process.env["FAULTLINE_SEED"] ?? "1").split("x");
if (!(seed === "new" || Number.isSafeInteger(Number(seed))) || !(Number(times) >= 1))
  throw new Error(`FAULTLINE_SEED="${process.env["FAULTLINE_SEED"]}": expected a value such as 7, 7x20, new or newx20`);

fc.configureGlobal({
  defaultSizeToMaxWhenMaxSpecified: true,
  includeErrorInReport: true,
  ...(seed === "new" ? {} : { seed: Number(seed) }),
});

/** Scales a test's number of runs by the multiplier in FAULTLINE_SEED. */
export function runs(count: number): number {
  return count * Number(times);
}

function assert<Value>(property: IRawProperty<Value>, parameters: Parameters<Value> = {}): unknown {
  const numRuns = runs(parameters.numRuns ?? DEFAULT_RUNS);
  return fc.assert(property as IProperty<Value>, { ...parameters, numRuns });
}

const configured: typeof fc = { ...fc, assert: assert as typeof fc.assert };
declare namespace configured {
  type Arbitrary<Value> = fc.Arbitrary<Value>;
}
export default configured;
