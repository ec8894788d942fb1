/** What a fault can explain. The liveness check holds the store to its ordinary rules in everything else. */

/** The errors that a correct store returns under some fault. `unavailable` includes a lost leader or proposal. */
export const EXPLAINABLE_ERRORS = ["timeout", "backpressure", "unavailable", "no-space"] as const;
export type ExplainableError = (typeof EXPLAINABLE_ERRORS)[number];

/** The exits that a fault can force on a correct member. The exit's message must name that cause. */
export const EXPLAINABLE_EXITS = ["no-space"] as const;
export type ExplainableExit = (typeof EXPLAINABLE_EXITS)[number];

/** An empty consequence explains nothing. A fault that states none explains every error of every member. */
export interface Consequence {
  /** The members that it takes out of the cluster. The others must serve if they are a quorum. */
  readonly members?: readonly string[] | undefined;
  /** The members that their clients cannot reach. They still count towards a quorum. */
  readonly clients?: readonly string[] | undefined;
  /** The errors that any member may return, until the recovery time after the fault has passed. */
  readonly errors?: readonly ExplainableError[] | undefined;
  /** The errors of the requests that overlap one of the fault's maintenance calls. */
  readonly errorsDuringCalls?: readonly ExplainableError[] | undefined;
  /** The exits of the fault's own members that are not crashes. The fault permits them with `allowCrash`. */
  readonly exits?: readonly ExplainableExit[] | undefined;
}

/** Late heartbeats can also cost the cluster its leader. */
export const DELAY: Consequence = { errors: ["timeout", "backpressure", "unavailable"] };

/** A member may block its requests while it compacts, defragments or hashes its store. */
export const MAINTENANCE: Consequence = { errorsDuringCalls: ["timeout", "backpressure"] };

export function explainsNothing(consequence: Consequence): boolean {
  return Object.values(consequence).every((part) => part === undefined);
}
