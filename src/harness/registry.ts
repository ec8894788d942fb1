/**
 * The registry: every kind of target, fault, workload and check that a plan can name, built in or added by a plugin.
 */

import { CHECK_KINDS } from "./checks/catalogue.ts";
import type { CheckKind } from "./checks/kind.ts";
import { FAULT_KINDS } from "./faults/catalogue.ts";
import type { FaultKind } from "./faults/fault.ts";
import { NEMESIS } from "./faults/kinds/nemesis.ts";
import { WORKLOAD_KINDS } from "./load/catalogue.ts";
import type { WorkloadKind } from "./load/kind.ts";
import type { Target } from "./model/plan.ts";
import { TARGET_KINDS } from "./targets/catalogue.ts";
import type { TargetKind } from "./targets/target.ts";

export interface Registry {
  readonly targets: readonly TargetKind<Target>[];
  readonly faults: readonly FaultKind[];
  readonly workloads: readonly WorkloadKind[];
  readonly checks: readonly CheckKind[];
  /** Absolute paths of the plugin files that were loaded into this registry, in order. */
  readonly pluginFiles: readonly string[];
}

/** The registry without plugins. */
export const BUILT_IN: Registry = {
  targets: TARGET_KINDS,
  faults: FAULT_KINDS,
  workloads: WORKLOAD_KINDS,
  checks: CHECK_KINDS,
  pluginFiles: [],
};

/** Whether a plugin has added a fault or a workload. The nemesis is rebuilt for any plugin. */
export function hasPluginClients({ faults, workloads }: Registry): boolean {
  return (
    faults.some((kind) => kind.name !== NEMESIS && !FAULT_KINDS.includes(kind)) ||
    workloads.some((kind) => !WORKLOAD_KINDS.includes(kind))
  );
}
