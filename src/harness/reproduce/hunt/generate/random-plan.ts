/** Generates the plans of a hunt by rejection sampling: one that a kind or the target rejects is drawn again. */

import { namedPrng } from "../../../../base/named-prng.ts";
import type { Prng } from "../../../../base/prng.ts";
import type { Plan } from "../../../model/plan.ts";
import { PlanError } from "../../../plan/error.ts";
import { PluginError } from "../../../plugins/error.ts";
import { RunError } from "../../../run/error.ts";
import { drawAvoided, type GeneratorContext } from "./context.ts";
import { availabilityScenario } from "./directed/availability-scenario.ts";
import { crashScenario } from "./directed/crash-scenario.ts";
import { pairScenario } from "./directed/pair-scenario.ts";
import { type Goal, goalOf } from "./goal.ts";
import type { SearchSpace } from "./search-space.ts";
import { swarmPlan } from "./swarm/swarm-plan.ts";

/** The maximum number of attempts to generate a valid plan for one goal. */
const ATTEMPTS_MAX = 50;

/** The plan of this seed, or a swarm plan if the goal is impossible. Throws the last error if that is too. */
export function randomPlan(
  seed: number,
  name: string,
  space: SearchSpace,
  goal: Goal = goalOf(seed, space),
  prng: Prng = namedPrng(seed, "plan"),
): Plan {
  const directed = goal.kind === "swarm" ? null : directedPlan(seed, name, space, goal, prng);
  return directed ?? firstAccepted(() => swarmPlan({ seed, name, space, prng, avoided: drawAvoided(space, prng) }));
}

/** Null if no plan with this goal is accepted. */
export function directedPlan(
  seed: number,
  name: string,
  space: SearchSpace,
  goal: Goal,
  prng: Prng = namedPrng(seed, "plan"),
): Plan | null {
  // Drawn once, or the attempts would go on until they may use the trigger of a known bug that the goal needs.
  const context = { seed, name, space, prng, avoided: drawAvoided(space, prng) };
  try {
    return firstAccepted(() => planFor(goal, context));
  } catch (error) {
    if (isRejection(error)) return null;
    throw error;
  }
}

function planFor(goal: Goal, context: GeneratorContext): Plan {
  if (goal.kind === "crash") return crashScenario(context, goal);
  if (goal.kind === "pair") return pairScenario(context, goal);
  return goal.kind === "availability" ? availabilityScenario(context) : swarmPlan(context);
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
