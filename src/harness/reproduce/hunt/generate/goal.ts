/** What a plan of a hunt is for. Ingredients that are drawn independently rarely meet, so some plans arrange that. */

import { namedPrng } from "../../../../base/named-prng.ts";
import { activitiesOf } from "./directed/activities.ts";
import { checkedStates } from "./directed/availability-scenario.ts";
import type { CrashAim } from "./directed/crash-scenario.ts";
import type { PairAim } from "./directed/pair-scenario.ts";
import { possiblePairs } from "./directed/pairs.ts";
import type { Ground } from "./search-space.ts";

export type Aim = { readonly kind: "swarm" | "availability" } | CrashAim | PairAim;

/** The rest are swarm plans, whose faults overlap in ways that no scenario has. */
const SHARES = { crash: 0.15, pair: 0.22, availability: 0.08 } as const;
export const SWARM: Aim = { kind: "swarm" };

/** The seed's own aim. */
export function aimOf(seed: number, ground: Ground): Aim {
  // A hunt with applications tests them, and not the store.
  if (ground.start.apps !== undefined) return SWARM;
  const prng = namedPrng(seed, "aim");
  const position = prng.float();
  if (position < SHARES.crash) {
    const activities = activitiesOf(ground);
    return activities.length === 0 ? SWARM : { kind: "crash", activity: prng.pick(activities) };
  }
  if (position < SHARES.crash + SHARES.pair) {
    const pairs = possiblePairs(ground);
    return pairs.length === 0 ? SWARM : { kind: "pair", ...prng.pick(pairs) };
  }
  // The workloads of a base plan may be more than the store can serve during a fault.
  if (position >= SHARES.crash + SHARES.pair + SHARES.availability || ground.base !== undefined) return SWARM;
  return checkedStates(ground).length > 0 ? { kind: "availability" } : SWARM;
}
