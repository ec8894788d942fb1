/** Chooses a hunt's next plan from its seed and from what the earlier runs have found and tried. */

import { namedPrng } from "../../../../base/named-prng.ts";
import type { Prng } from "../../../../base/prng.ts";
import type { Plan } from "../../../model/plan.ts";
import { type Pair, possiblePairs } from "../generate/directed/pairs.ts";
import { type Goal, goalOf, SWARM } from "../generate/goal.ts";
import { withSerializableRanges } from "../generate/random-load.ts";
import { randomPlan } from "../generate/random-plan.ts";
import type { SearchSpace } from "../generate/search-space.ts";
import type { HuntFeedback } from "./findings.ts";
import { sweptFaults } from "./site-sweep.ts";
import type { SweepQueue } from "./sweep-queue.ts";

/** The name of a plan that was not redrawn is this prefix followed by the seed. */
export const PLAN_NAME_PREFIX = "drawn-";
const REDRAWS_MAX = 10;
/** Further redraws are swarm plans, since every plan with the goal may have the features of a known failure. */
const DIRECTED_REDRAWS_MAX = 5;
/** The share of redrawn plans whose ranges use both read modes. A seed's own plan must stay as it was released. */
const BOTH_MODES_SHARE = 0.75;

export interface NextPlan {
  readonly plan: Plan;
  /** If that turned out to be impossible, `plan` is a swarm plan. */
  readonly goal: Goal;
  /** The pair that was the goal. It counts as tried even if no plan arranges it, or it would crowd out the others. */
  readonly pair?: Pair | undefined;
}

/**
 * The seed's own plan, unless feedback replaces it: because it is likely to repeat a known failure, its pair is
 * covered, or the sweep of the file sites takes its turn. Its faults at sites are steered to untried ones.
 */
export function nextPlan(seed: number, space: SearchSpace, feedback: HuntFeedback, queue: SweepQueue): NextPlan {
  const prng = namedPrng(seed, "redraw");
  const seeded = goalOf(seed, space);
  // No other plan checks availability, so the sweep replaces none of these few.
  const swept = seeded.kind === "availability" ? null : queue.nextGoal(feedback.stored, space, prng);
  let goal = swept ?? preferredGoal(seeded, space, feedback, prng);
  const pair = goal.kind === "pair" ? goal : undefined;
  const ownName = `${PLAN_NAME_PREFIX}${seed}`;
  let plan = randomPlan(seed, goal === seeded ? ownName : `redrawn-${seed}`, space, goal);
  for (let redraws = 0; redraws < REDRAWS_MAX && prng.float() >= feedback.acceptanceOf(plan); redraws++) {
    // The sweep keeps its goal, or a failure during one activity would hold up its queue.
    if (redraws === DIRECTED_REDRAWS_MAX && swept === null) goal = SWARM;
    plan = randomPlan(seed, `redrawn-${seed}`, space, goal, prng.fork());
  }
  if (plan.name !== ownName && namedPrng(seed, "read modes").float() < BOTH_MODES_SHARE)
    plan = withSerializableRanges(plan, space);
  const faults = sweptFaults(plan, feedback.stored, space, prng);
  return { plan: faults === null ? plan : { ...plan, name: `swept-${seed}`, faults }, goal, pair };
}

function preferredGoal(seeded: Goal, space: SearchSpace, feedback: HuntFeedback, prng: Prng): Goal {
  if (seeded.kind !== "pair" || prng.float() < feedback.weightOf(seeded)) return seeded;
  const ranked = possiblePairs(space).map((pair) => ({ pair, rank: prng.exponential(1 / feedback.weightOf(pair)) }));
  return { kind: "pair", ...ranked.reduce((best, other) => (other.rank < best.rank ? other : best)).pair };
}
