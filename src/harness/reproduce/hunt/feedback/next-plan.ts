/** Chooses a hunt's next plan from its seed and from what the earlier runs have found and tried. */

import { namedPrng } from "../../../../base/named-prng.ts";
import type { Prng } from "../../../../base/prng.ts";
import type { Plan } from "../../../model/plan.ts";
import { type Pair, possiblePairs } from "../generate/directed/pairs.ts";
import { type Aim, aimOf, SWARM } from "../generate/goal.ts";
import { randomPlan } from "../generate/random-plan.ts";
import type { Ground } from "../generate/search-space.ts";
import type { HuntMemory } from "./findings.ts";
import { surveyedFirst, sweepAim, sweptFaults } from "./site-sweep.ts";

/** The name of a plan that was not redrawn is this prefix followed by the seed. */
export const PLAN_NAME_PREFIX = "drawn-";
const REDRAWS_MAX = 10;
/** Further redraws are swarm plans, since every plan with the aim may have the ingredient of a known failure. */
const AIMED_REDRAWS_MAX = 5;

export interface NextPlan {
  readonly plan: Plan;
  /** If that turned out to be impossible, `plan` is a swarm plan. */
  readonly aim: Aim;
  /** The pair that was aimed at. It counts as tried even if no plan arranges it, or it would crowd out the others. */
  readonly pair?: Pair | undefined;
}

/**
 * The seed's own plan, or another if that is likely to fail in a known way, has a pair that has been seen, or gives
 * way to the sweep of the file sites. It is aimed at untried sites.
 */
export function nextPlan(seed: number, ground: Ground, findings: HuntMemory): NextPlan {
  const prng = namedPrng(seed, "redraw");
  const own = aimOf(seed, ground);
  // No other plan checks availability, so these few do not give way.
  const swept = own.kind === "availability" ? null : sweepAim(findings.stored, ground, prng);
  let aim = swept ?? preferredAim(own, ground, findings, prng);
  const pair = aim.kind === "pair" ? aim : undefined;
  let plan = randomPlan(seed, aim === own ? `${PLAN_NAME_PREFIX}${seed}` : `redrawn-${seed}`, ground, aim);
  for (let redraws = 0; redraws < REDRAWS_MAX && prng.float() >= findings.chanceOf(plan); redraws++) {
    if (redraws === AIMED_REDRAWS_MAX) aim = SWARM;
    plan = randomPlan(seed, `redrawn-${seed}`, ground, aim, prng.fork());
  }
  const faults = sweptFaults(plan, findings.stored, ground, prng);
  return { plan: faults === null ? plan : { ...plan, name: `swept-${seed}`, faults }, aim, pair };
}

function preferredAim(own: Aim, ground: Ground, findings: HuntMemory, prng: Prng): Aim {
  if (own.kind === "crash") return surveyedFirst(own, findings.stored, ground);
  if (own.kind !== "pair" || prng.float() < findings.weightOf(own)) return own;
  const ranked = possiblePairs(ground).map((pair) => ({ pair, rank: prng.exponential(1 / findings.weightOf(pair)) }));
  return { kind: "pair", ...ranked.reduce((best, other) => (other.rank < best.rank ? other : best)).pair };
}
