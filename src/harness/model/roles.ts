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
  /** Set if packet filter rules send their connections to the proxies (`peerDialing: redirect`). */
  readonly isRedirected?: true;
  /** The other roles that the processes connect to. */
  readonly links: readonly string[];
  /** For a cluster that is already running: the actions that the file has commands for. */
  readonly actions?: readonly Action[];
  readonly settings?: RoleSettings;
}

/** The etcd settings in a role's own command and environment, as far as `effectiveSettings` reads them. */
export interface RoleSettings {
  /** By name, without the dashes. */
  readonly flags?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  /** The harness does not read that file: it holds a member's ports, so it exists only once the member is launched. */
  readonly hasConfigFile?: true;
}
