/**
 * fast-check, configured for this project; always import it from here. By default fast-check limits a list with
 * `maxLength: 60` to 10 items (5 on average), which hides bugs that need longer sequences, so here `maxLength` is
 * honoured. The seed and the number of runs follow effort.ts.
 */
import fc, { type IProperty, type IRawProperty, type Parameters } from "fast-check";
import { runs, SEED } from "./effort.ts";

const DEFAULT_RUNS = 100;

fc.configureGlobal({
  defaultSizeToMaxWhenMaxSpecified: true,
  includeErrorInReport: true,
  ...(SEED === null ? {} : { seed: SEED }),
});

function assert<Value>(property: IRawProperty<Value>, parameters: Parameters<Value> = {}): unknown {
  const numRuns = runs(parameters.numRuns ?? DEFAULT_RUNS);
  return fc.assert(property as IProperty<Value>, { ...parameters, numRuns });
}

const configured: typeof fc = { ...fc, assert: assert as typeof fc.assert };
declare namespace configured {
  type Arbitrary<Value> = fc.Arbitrary<Value>;
}
export default configured;
