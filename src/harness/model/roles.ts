/** The roles of a target that a file describes, as far as plans and faults need to know them. */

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

/** How many of a role's processes a store can lose and still serve, as a number or in terms of the role's size. */
export const LOSS_WORDS = ["minority", "all-but-one", "all"] as const;
export type Loss = number | (typeof LOSS_WORDS)[number];

/** A group of identical processes. Within its role, a plan calls them n1, n2 and so on. */
export interface Role {
  readonly name: string;
  /** The number of processes. Null: the plan's `members`. */
  readonly count: number | null;
  /** Whether the processes serve etcd's API. A database behind the store does not. */
  readonly hasApi: boolean;
  /** Whether one of the processes leads the others. */
  readonly hasLeader: boolean;
  /** The target file says how to find that leader, because Status does not name it. */
  readonly hasLeaderProbe?: true;
  /** The target file names a health endpoint, which is then checked. */
  readonly hasHealthEndpoint?: true;
  /** What the target file promises. Absent in every role of a file that has no `availability.mayLose`. */
  readonly mayLose?: Loss;
  /** The role stands for a managed service, which only a plan's own faults disrupt. */
  readonly isManaged?: true;
  /** Whether the processes connect to each other. */
  readonly hasPeers: boolean;
  /** Set if packet filter rules send their connections to the proxies (`peerDialing: redirect`). */
  readonly isRedirected?: true;
  /** The other roles that the processes connect to. */
  readonly links: readonly string[];
  /** For a cluster that is already running: the actions that the file has commands for. */
  readonly actions?: readonly Action[];
  readonly settings?: RoleSettings;
}

/** The number of processes that `loss` means in a role of `count`. */
export function lossOf(loss: Loss, count: number): number {
  if (typeof loss === "number") return Math.min(loss, count);
  return { minority: Math.ceil(count / 2) - 1, "all-but-one": count - 1, all: count }[loss];
}

/** Like `lossOf`, but the role that serves the clients always needs one process. */
export function toleratedLosses(loss: Loss, count: number, isServing: boolean): number {
  return Math.min(lossOf(loss, count), isServing ? count - 1 : count);
}

/** Whether Status names a leader among the role's processes, as it does among etcd's members. */
export function hasStatusLeader({ hasLeader, hasLeaderProbe }: Pick<Role, "hasLeader" | "hasLeaderProbe">): boolean {
  return hasLeader && hasLeaderProbe !== true;
}

/** Whether the role's processes are taken for a Raft group. */
export function isRaftGroup(role: Role): boolean {
  return hasStatusLeader(role) && role.hasPeers;
}

/** What a store with these roles is held to for one of them. Undefined if a fault on it excuses every error. */
export function promisedLoss(role: Role, roles: readonly Role[]): Loss | undefined {
  return role.mayLose ?? (roles.length === 1 && isRaftGroup(role) ? "minority" : undefined);
}

/** The etcd settings in a role's own command and environment, as far as `effectiveSettings` reads them. */
export interface RoleSettings {
  /** By name, without the dashes. */
  readonly flags?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  /** The harness does not read that file: it holds a member's ports, so it exists only once the member is launched. */
  readonly hasConfigFile?: true;
}
