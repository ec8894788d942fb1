/**
 * Chooses between swarm testing and directed generation. Features that are drawn independently rarely overlap in time,
 * so a directed plan is built around a goal, such as a crash during a compaction.
 */

import { namedPrng } from "../../../../base/named-prng.ts";
import { activitiesOf } from "./directed/activities.ts";
import { checkedStates } from "./directed/availability-scenario.ts";
import type { CrashGoal } from "./directed/crash-scenario.ts";
import type { PairGoal } from "./directed/pair-scenario.ts";
import { possiblePairs } from "./directed/pairs.ts";
import type { SearchSpace } from "./search-space.ts";

export type Goal = { readonly kind: "swarm" | "availability" } | CrashGoal | PairGoal;

/** The rest are swarm plans, whose faults overlap in ways that no scenario has. */
const SHARES = { crash: 0.15, pair: 0.22, availability: 0.08 } as const;
export const SWARM: Goal = { kind: "swarm" };

/** The goal that the seed selects, before any feedback. */
export function goalOf(seed: number, space: SearchSpace): Goal {
  // A hunt with applications tests them, and not the store.
  if (space.template.apps !== undefined) return SWARM;
  // The name is hashed into the random stream, so another one would change the goals of all seeds.
  const prng = namedPrng(seed, "aim");
  const position = prng.float();
  if (position < SHARES.crash) {
    const activities = activitiesOf(space);
    return activities.length === 0 ? SWARM : { kind: "crash", activity: prng.pick(activities) };
  }
  if (position < SHARES.crash + SHARES.pair) {
    const pairs = possiblePairs(space);
    return pairs.length === 0 ? SWARM : { kind: "pair", ...prng.pick(pairs) };
  }
  // The workloads of a base plan may be more than the store can serve during a fault.
  if (position >= SHARES.crash + SHARES.pair + SHARES.availability || space.base !== undefined) return SWARM;
  return checkedStates(space).length > 0 ? { kind: "availability" } : SWARM;
}
