/** Merges the failures of a path that the gateway lacks, which fails every row and differential call that uses it. */
import { byHarm } from "../model/harm.ts";
import { type Evidence, failuresIn, harmOf, isFailure } from "../model/outcome.ts";

/**
 * One target's evidence, with a single piece for each missing path, which carries all failures that the path caused.
 */
export function withMissingPathsMerged(evidence: readonly Evidence[]): readonly Evidence[] {
  const groups = Map.groupBy(evidence, (one) => (isFailure(one.kind) && one.missingInGateway) || one);
  return [...groups.values()].map((alike) => {
    const [worst, ...others] = byHarm(alike, harmOf) as [Evidence, ...Evidence[]];
    if (others.length === 0) return worst;
    const subjects = [...new Set(alike.map(({ subject }) => subject))].join(", ");
    return {
      ...worst,
      failures: failuresIn(alike),
      summary: `The gateway does not serve ${worst.missingInGateway}`,
      details: [`fails: ${subjects}`, worst.summary, ...(worst.details ?? [])],
    };
  });
}
