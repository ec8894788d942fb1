/**
 * Draws a plan that tests availability. Other plans may overload the store, and their faults end within the recovery
 * time, so a store that stopped serving until then would pass them.
 */

import { FAST_CLOCK } from "../../../../model/activities.ts";
import { hasRaceDetector, type Plan } from "../../../../model/plan.ts";
import { PlanError } from "../../../../plan/error.ts";
import { WAIVER_LIMITS } from "../../../../policy/waivers.ts";
import { electionFlags } from "../../../../targets/variations.ts";
import type { GeneratorContext } from "../context.ts";
import { FAULT_PHASE, PHASE_MS, type SearchSpace } from "../search-space.ts";
import { type ActivitySource, disablesMember, supportedFeatures } from "./activities.ts";
import { Scenario } from "./scenario.ts";

const WARM_UP_MS = 1000;
/** How long requests are checked while the state lasts, and after the recovery from it. */
const CHECKED_MS = { during: 5000, after: 3000 } as const;
/** The clients send nothing beside the light load, and their timeouts count. */
const CLIENTS = {
  deadline: "2s",
  mayOverload: undefined,
  cancel: undefined,
  users: undefined,
  rewatchEvery: undefined,
  progressEvery: undefined,
} as const;

/** The states in which availability is checked. A fast clock explains every timeout, as the race detector does. */
export function checkedStates(space: SearchSpace): readonly ActivitySource[] {
  if (hasRaceDetector(space.target)) return [];
  return supportedFeatures(space).sources.filter(({ name, isState }) => isState && name !== FAST_CLOCK);
}

/** Throws as `Scenario` does. */
export function availabilityScenario(context: GeneratorContext): Plan {
  const { space, prng } = context;
  const states = checkedStates(space);
  // While a member is out, every request to the others is checked. Most other states demand only the floor.
  const state = prng.pick(states.flatMap((one) => (disablesMember(one) ? [one, one, one] : [one])));
  const flags = electionFlags(prng.pick([300, 500]));
  const scenario = new Scenario(context, {
    members: [3, 3, 3, 5],
    sources: [state],
    flags,
    clients: CLIENTS,
    isLightLoad: true,
  });
  const { elections, whileAway } = WAIVER_LIMITS.recovery;
  const recoveryMs = elections * scenario.electionTimeoutMs;
  const awayMs = Math.max(recoveryMs, whileAway.seconds * 1000 + whileAway.elections * scenario.electionTimeoutMs);
  // The floor is missed only by an outage that lasts for a second recovery time.
  const durationMs = awayMs + (disablesMember(state) ? CHECKED_MS.during : awayMs + 1000);
  const phaseMs = WARM_UP_MS + durationMs + recoveryMs + CHECKED_MS.after;
  if (phaseMs > PHASE_MS.max) throw new PlanError("the store takes too long to recover");
  // A fault of the leader's disk explains every timeout too.
  const isOnDisk = state.fault?.diskNeeds !== undefined && !disablesMember(state);
  const member = isOnDisk ? "follower" : scenario.draw.pick(["leader", "leader", "follower", "n1"]);
  scenario.induce(state, member, { phase: FAULT_PHASE, atMs: WARM_UP_MS, durationMs });
  scenario.addPhase(FAULT_PHASE, phaseMs);
  return scenario.finish(false);
}
