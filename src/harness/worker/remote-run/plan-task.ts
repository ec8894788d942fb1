/** The input and the result of the task that runs a plan in the load pod, as both sides know them. */

import type { Plan, Resources } from "../../model/plan.ts";
import type { RunError } from "../../run/error.ts";
import type { RuntimeOptions } from "../../run/launch/model.ts";
import type { Placement } from "../../runtimes/kubernetes/hosting/layout.ts";
import type { FoundServers } from "../../runtimes/kubernetes/hosting/servers.ts";
import type { PodInputs } from "../inputs.ts";

/** The task's name. It is the load pod's first message, so a stop is the second, whichever command sends that. */
export const PLAN_TASK = "plan";
/** The parent of the run folder, inside the worker's volume. */
export const POD_REPORTS = "reports";
/** How long the load pod stays after its run, unless the run folder is fetched. */
export const RESULTS_KEPT_HOURS = 24;

export interface RunRequest {
  /** The run folder's name. */
  readonly run: string;
  readonly plan: Plan;
  readonly inputs: PodInputs;
  /** The paths of the plugin files, in the order in which they were loaded. */
  readonly plugins: readonly string[];
  readonly command: string;
  readonly label?: string | undefined;
  readonly keep: boolean;
  readonly profile?: boolean | undefined;
  readonly recordsSnapshots?: boolean | undefined;
  readonly servers: FoundServers;
  readonly placements: Readonly<Record<string, Placement>>;
  /** What the agents accept. */
  readonly token: string;
  readonly image: string;
  readonly kubernetesVersion: string;
}

/** The task's result: the verdict in one line, or why there is none. */
export type Finished =
  | { readonly verdict: string; readonly isViolation: boolean }
  | { readonly error: { readonly message: string; readonly kind: RunError["kind"] } };

/** The members' limits, with the small disk that a fault may need. */
export function podResources({ resources, disks }: RuntimeOptions): Resources {
  return { ...resources, dataMegabytes: resources.dataMegabytes ?? disks?.megabytes ?? null };
}
