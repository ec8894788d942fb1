/** The built-in kinds of workload, which run alongside the phases' operation mix. */
import type { WorkloadKind } from "./kind.ts";
import { API } from "./kinds/api/kind.ts";
import { COMPACTIONS } from "./kinds/compactions.ts";
import { KUBERNETES } from "./kinds/kubernetes/kind.ts";
import { LEASES } from "./kinds/leases/kind.ts";
import { CAMPAIGNS, LOCKS } from "./kinds/locks/kind.ts";
import { RECIPES } from "./kinds/recipes/kind.ts";
import { V2_REGISTERS } from "./kinds/v2.ts";

export const WORKLOAD_KINDS: readonly WorkloadKind[] = [
  LEASES,
  KUBERNETES,
  COMPACTIONS,
  LOCKS,
  CAMPAIGNS,
  API,
  V2_REGISTERS,
  RECIPES,
];
