/** How long a plan's cluster may take to recover from a fault. */

import { RECOVERY_ELECTIONS } from "../checks/liveness/liveness.ts";
import { ELECTION_TIMEOUT_MS } from "../cluster/targets/command-line.ts";
import type { Plan } from "../model/plan.ts";
import type { Registry } from "../registry.ts";
import { memberFlags } from "./extra-targets.ts";

/** The election timeout that the members are launched with, or etcd's default for an external cluster. */
export function electionTimeoutMsOf(plan: Plan, registry: Registry): number {
  const ms = Number(memberFlags(plan, registry)["--election-timeout"]);
  return ms > 0 ? ms : ELECTION_TIMEOUT_MS;
}

export function recoveryMsOf(plan: Plan, registry: Registry): number {
  return RECOVERY_ELECTIONS * electionTimeoutMsOf(plan, registry);
}
