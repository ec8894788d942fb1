/** Generates the plans of `faultline hunt`. A plan that a kind or the target rejects is drawn again. */

import { namedPrng } from "../../../../base/named-prng.ts";
import type { Prng } from "../../../../base/prng.ts";
import type { Plan } from "../../../model/plan.ts";
import { PlanError } from "../../../plan/error.ts";
import { PluginError } from "../../../plugins/error.ts";
import { RunError } from "../../../run/error.ts";
import { type Drawing, drawAvoided } from "./context.ts";
import { availabilityScenario } from "./directed/availability-scenario.ts";
import { crashScenario } from "./directed/crash-scenario.ts";
import { pairScenario } from "./directed/pair-scenario.ts";
import { type Aim, aimOf } from "./goal.ts";
import type { Ground } from "./search-space.ts";
import { swarmPlan } from "./swarm/swarm-plan.ts";

/** The maximum number of attempts to generate a valid plan for one aim. */
const ATTEMPTS_MAX = 50;

/** The plan of this seed, or a swarm plan if the aim is impossible. Throws the last error if that is too. */
export function randomPlan(
  seed: number,
  name: string,
  ground: Ground,
  aim: Aim = aimOf(seed, ground),
  prng: Prng = namedPrng(seed, "plan"),
): Plan {
  const aimed = aim.kind === "swarm" ? null : aimedPlan(seed, name, ground, aim, prng);
  return aimed ?? firstAccepted(() => swarmPlan({ seed, name, ground, prng, avoided: drawAvoided(ground, prng) }));
}

/** Null if no plan with this aim is accepted. */
export function aimedPlan(
  seed: number,
  name: string,
  ground: Ground,
  aim: Aim,
  prng: Prng = namedPrng(seed, "plan"),
): Plan | null {
  // Drawn once, or the attempts would go on until they may use the trigger of a known bug that the aim needs.
  const drawing = { seed, name, ground, prng, avoided: drawAvoided(ground, prng) };
  try {
    return firstAccepted(() => planFor(aim, drawing));
  } catch (error) {
    if (isRejection(error)) return null;
    throw error;
  }
}

function planFor(aim: Aim, drawing: Drawing): Plan {
  if (aim.kind === "crash") return crashScenario(drawing, aim);
  if (aim.kind === "pair") return pairScenario(drawing, aim);
  return aim.kind === "availability" ? availabilityScenario(drawing) : swarmPlan(drawing);
}

function firstAccepted(generate: () => Plan): Plan {
  for (let attempt = 1; ; attempt++) {
    try {
      return generate();
    } catch (error) {
      if (!isRejection(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

function isRejection(error: unknown): boolean {
  return (error instanceof PlanError && !(error instanceof PluginError)) || error instanceof RunError;
}
