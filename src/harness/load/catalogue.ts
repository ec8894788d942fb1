import type { WorkloadKind } from "./kind.ts";
import { COMPACTIONS } from "./kinds/compactions.ts";
import { KUBERNETES } from "./kinds/kubernetes.ts";
import { LEASES } from "./kinds/leases.ts";
import { LOCKS } from "./kinds/locks.ts";

/** Everything that a plan can have go on beside its operations. */
export const WORKLOAD_KINDS: readonly WorkloadKind[] = [LEASES, KUBERNETES, COMPACTIONS, LOCKS];
