/** What a fault can explain. The liveness check holds the store to its ordinary rules in everything else. */

/** The errors that a correct store returns under some fault. `unavailable` includes a lost leader or proposal. */
export const EXPLAINABLE_ERRORS = ["timeout", "backpressure", "unavailable", "no-space", "expired-login"] as const;
export type ExplainableError = (typeof EXPLAINABLE_ERRORS)[number];

/** The exits that a fault can force on a correct member. The exit's message must name that cause. */
export const EXPLAINABLE_EXITS = ["no-space"] as const;
export type ExplainableExit = (typeof EXPLAINABLE_EXITS)[number];

/** The other end of a member's client links. */
export const CLIENTS = "clients";

/** `cut`: nothing passes. `unreliable`: the link flaps, truncates, loses packets or has a bandwidth limit. */
export const LINK_EFFECTS = ["cut", "unreliable", "delay"] as const;

export interface LinkFault {
  readonly effect: (typeof LINK_EFFECTS)[number];
  /** For each sender, the receivers whose traffic is affected. */
  readonly receivers: Readonly<Record<string, readonly string[]>>;
  /** For a delay: the most that it adds in one direction. */
  readonly delayMs?: number | undefined;
  /** For a delay: the least that it adds in one direction. Absent up to 0.9.0. */
  readonly minDelayMs?: number | undefined;
}

/**
 * Where a fault that works in steps has brought a member. `voting`: it votes and serves. `changing`: it is stopping,
 * starting, joining or leaving, so a quorum must do without it. `outside`: it has been removed, or is a learner.
 */
export const STANDINGS = ["voting", "changing", "outside"] as const;
export type Standing = (typeof STANDINGS)[number];

interface RolePromise {
  readonly role: string;
  /** Whether the role serves the clients, so that its processes are the run's members. */
  readonly isServing: boolean;
  readonly mayLose: number;
}

/** An empty consequence explains nothing. A fault that states none explains every error of every member. */
export interface Consequence {
  /**
   * Set if it excuses any single error. `floor`: some write must still succeed while a majority can talk. `nothing`: it
   * takes the store down on purpose.
   */
  readonly demands?: "floor" | "nothing" | undefined;
  /** The members that it takes out of the cluster: throughout, or with `demands` at any time. */
  readonly members?: readonly string[] | undefined;
  /** A target file's promise, which replaces the rule of the majority: how many of `members`' role may be away. */
  readonly promise?: RolePromise | undefined;
  /** The members that it may slow down without limit while they keep sending heartbeats. */
  readonly impaired?: readonly string[] | undefined;
  /** The links that it affects. They decide on which members its `errors` are explained, if on any. */
  readonly links?: LinkFault | undefined;
  /** The members that their clients cannot reach. They still count towards a quorum. */
  readonly clients?: readonly string[] | undefined;
  /** The errors that any member may return, until the recovery time after the fault has passed. */
  readonly errors?: readonly ExplainableError[] | undefined;
  /** The errors of the requests that overlap one of the fault's maintenance calls. */
  readonly errorsDuringCalls?: readonly ExplainableError[] | undefined;
  /** Set if each member gets one call at a time, which cannot block a small store for long. That leaves the floor. */
  readonly awaitsCalls?: true | undefined;
  /** The exits of the fault's own members that are not crashes. The fault permits them with `allowCrash`. */
  readonly exits?: readonly ExplainableExit[] | undefined;
}

/** What a built-in fault states. Its event records "everything" as no consequence. */
export type StatedConsequence = Consequence | "everything";

export const FLOOR: Consequence = { demands: "floor" };

export const OUTAGE: Consequence = { demands: "nothing" };

/** Late heartbeats can also cost the cluster its leader. */
export const DELAY: Consequence = { errors: ["timeout", "backpressure", "unavailable"] };

/** A member may block its requests while it compacts, defragments or hashes its store. */
export const MAINTENANCE: Consequence = { errorsDuringCalls: ["timeout", "backpressure"], awaitsCalls: true };

/** Concurrent or abandoned calls queue up in a member, and can block it for any time. */
export const QUEUED_MAINTENANCE: Consequence = { errorsDuringCalls: ["timeout", "backpressure"] };

export function explainsNothing(consequence: Consequence): boolean {
  return Object.values(consequence).every((part) => part === undefined);
}
