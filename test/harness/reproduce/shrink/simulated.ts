/** Runs the shrinking search in logical time against a simulated store: a function that says how often a plan fails. */

import { Prng } from "../../../../src/base/prng.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { loadDurationMs } from "../../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { type ShrinkOptions, type ShrunkPlan, shrinkPlan } from "../../../../src/harness/reproduce/shrink/shrink.ts";
import { searchOptionsOf } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import type { Sighting } from "../../../../src/harness/reproduce/shrink/steps.ts";
import { respectingVerify } from "../../../../src/harness/reproduce/shrink/verify.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { FakeContext } from "../../run/series/series-context.ts";

/** What a run takes besides its load. */
const OVERHEAD_MS = 3000;
export const SEARCH: ReturnType<typeof searchOptionsOf> = searchOptionsOf(BUILT_IN);

interface Simulation extends Partial<ShrinkOptions> {
  readonly plan: Plan;
  readonly seed?: number;
  readonly lanesMax?: number;
  /** What a failed run of the plan shows. Default: nothing. */
  readonly sighting?: (plan: Plan) => Partial<Sighting>;
}

/** `tried` has the plan of each run. */
export async function simulateShrinking(
  probability: (plan: Plan, context: FakeContext) => number,
  { seed = 3, lanesMax = 1, sighting = () => ({}), ...options }: Simulation,
): Promise<{ readonly shrunk: ShrunkPlan | null; readonly context: FakeContext; readonly tried: readonly Plan[] }> {
  const [prng, context, tried] = [new Prng(seed), new FakeContext(), [] as Plan[]];
  context.spare = 1;
  const seenIn = (plan: Plan): Sighting => ({ moment: null, pinned: plan, ...sighting(plan) });
  const search = respectingVerify({
    ...SEARCH,
    check: "linearizable",
    seen: seenIn(options.plan),
    runsMax: 200,
    async run(plan) {
      tried.push(plan);
      await context.sleep(loadDurationMs(plan) + OVERHEAD_MS);
      return prng.float() < probability(plan, context) ? seenIn(plan) : null;
    },
    ...options,
  });
  const shrunk = await shrinkPlan(new Series(context, { lanesMax }), search);
  return { shrunk, context, tried };
}
