/**
 * fast-check, configured for this project; always import it from here. By default fast-check limits a list with
 * `maxLength: 60` to 10 items (5 on average), which hides bugs that need longer sequences, so here `maxLength` is
 * honoured. The seed and the number of runs follow effort.ts.
 */
import * as fc from "fast-check";
import { runs, SEED } from "./effort.ts";

const DEFAULT_RUNS = 100;

fc.configureGlobal({ defaultSizeToMaxWhenMaxSpecified: true, ...(SEED === null ? {} : { seed: SEED }) });

/** A test must await this, or it passes before its property has been tried. */
function assert<Value>(property: fc.Property<Value>, parameters: fc.Parameters<Value> = {}): Promise<void> {
  return fc.assert(property, {
    ...parameters,
    numRuns: runs(parameters.numRuns ?? DEFAULT_RUNS),
    noDefaultPlugins: true,
    plugins: [fc.defaultReporter({ includeErrorInReport: true })],
  });
}

const configured: typeof fc = { ...fc, assert };
declare namespace configured {
  type Arbitrary<Value> = fc.Arbitrary<Value>;
}
export default configured;
