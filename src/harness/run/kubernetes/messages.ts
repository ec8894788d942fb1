/** What the user's side and the load pod of a run exchange: files in one direction, and log lines in the other. */

import type { Plan, Resources } from "../../model/plan.ts";
import type { Placement } from "../../runtimes/kubernetes/hosting/layout.ts";
import type { FoundServers } from "../../runtimes/kubernetes/hosting/servers.ts";
import type { RunError } from "../error.ts";
import type { RuntimeOptions } from "../runtime.ts";

/** The load pod's volume. The paths below are relative to it. */
export const WORK_DIR = "/work";
/** The request and the plugins share a folder, so that they appear at once. */
export const REQUEST_FILE = "request/run.json";
/** Has each of the plugins' files at the absolute path that it has on the user's machine. */
export const PLUGIN_DIR = "request/plugins";
/** Holds the name of the signal with which the user has interrupted the run. */
export const STOP_FILE = "stop";
export const POD_REPORTS_DIR = "/work/reports";
/** How long the load pod stays after its run, unless the run folder is fetched. */
export const RESULTS_KEPT_HOURS = 24;

export interface RunRequest {
  /** The run folder's name. */
  readonly run: string;
  readonly plan: Plan;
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

/** The load pod's last message: the verdict in one line, or why there is none. */
export type Finished = { readonly kind: "finished" } & (
  | { readonly verdict: string; readonly isViolation: boolean }
  | { readonly error: { readonly message: string; readonly kind: RunError["kind"] } }
);

export type PodMessage =
  | { readonly kind: "log" | "status"; readonly text: string }
  | { readonly kind: "end" }
  | Finished;

/** Anything but a message, such as a plugin's output or Node's last error, counts as a line of progress. */
export function parseMessage(line: string): PodMessage {
  try {
    const { faultline } = JSON.parse(line) as { readonly faultline?: PodMessage };
    if (faultline !== undefined) return faultline;
  } catch {
    // It is plain text.
  }
  return { kind: "log", text: line };
}

export function formatMessage(message: PodMessage): string {
  return JSON.stringify({ faultline: message });
}

/** The members' limits, with the small disk that a fault may need. */
export function podResources({ resources, disks }: RuntimeOptions): Resources {
  return { ...resources, dataMegabytes: resources.dataMegabytes ?? disks?.megabytes ?? null };
}
