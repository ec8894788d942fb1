/** The roles of a target that a file describes, as far as plans and faults need to know them. */
import type { ExternalFileTarget, FileTarget, Target } from "./plan.ts";

/** What a target file's commands can do to a member of a cluster that its users run themselves. */
export const ACTIONS = ["kill", "stop", "start", "pause", "resume", "isolate", "rejoin"] as const;
export type Action = (typeof ACTIONS)[number];

/** The action that reverses each disruptive one. */
export const REVERSALS: Readonly<Partial<Record<Action, Action>>> = {
  kill: "start",
  stop: "start",
  pause: "resume",
  isolate: "rejoin",
};

/** A group of identical processes. Within its role, a plan calls them n1, n2 and so on. */
export interface Role {
  readonly name: string;
  /** The number of processes. Null: the plan's `members`. */
  readonly count: number | null;
  /** Whether the processes serve etcd's API. A database behind the store does not. */
  readonly hasApi: boolean;
  /** Whether Status names a leader among the processes. */
  readonly hasLeader: boolean;
  /** Whether the processes connect to each other. */
  readonly hasPeers: boolean;
  /** The other roles that the processes connect to. */
  readonly links: readonly string[];
  /** For a cluster that is already running: the actions that the file has commands for. */
  readonly actions?: readonly Action[];
}

export function isFileTarget(target: Target): target is FileTarget {
  return "roles" in target;
}

/** Whether the target is a running cluster whose file declares it disposable. The user must still confirm that. */
export function isDeclaredDisposable(target: Target): target is ExternalFileTarget {
  return isFileTarget(target) && "disposable" in target && target.disposable === true;
}

/** The role with this name, by default the last one, which serves the clients. Undefined if there is none. */
export function roleOf(target: Target, name?: string): Role | undefined {
  if (!isFileTarget(target)) return undefined;
  return name === undefined ? target.roles.at(-1) : target.roles.find((role) => role.name === name);
}

/** The number of members that serve clients: `planned`, unless the target fixes it. */
export function memberCount(target: Target, planned: number): number {
  return roleOf(target)?.count ?? planned;
}
