/** The types that define a cost case. After an edit that changes a case's measured values, raise `CASE_REVISIONS`. */
import type { Capability } from "../../../model/capabilities.ts";
import type { Connection } from "../connection.ts";
import type { FilledStore } from "../store.ts";

/** One series of a case's requests on one build: a trial round or the measured burst. A job is a single request. */
export interface Round {
  readonly store: FilledStore;
  /** A connection that is logged in as the case's caller. */
  readonly connection: Connection;
  readonly count: number;
  /** A prefix for the round's own keys and names. */
  readonly prefix: string;
  /** Registers a clean-up for the leases, users or watches that would otherwise change the cost of later requests. */
  readonly afterwards: (cleanUp: () => unknown) => void;
}

/** Sends the round's request with this index, and checks the response. A case may have several concurrent clients. */
export type Send = (index: number, client?: number) => Promise<unknown>;

export interface Work {
  readonly requires: readonly Capability[];
  /** The first release of Go etcd that has the call. Default: all have it. */
  readonly since?: string;
  /** Default: the requests go to the leader. */
  readonly viaFollower?: true;
  /** Set if the requests leave the database nothing to commit. */
  readonly writesNothing?: true;
  /** The most requests of a round, if each of them is slow to prepare or makes the store grow. */
  readonly countMax?: number;
  /** For a job: the rate of the puts beside it, if it needs more than the usual one. */
  readonly putsPerSecond?: number;
  /**
   * Set for a job that runs for what it leaves on the heap. That growth counts from the end of `prepare`, and a stall
   * of the host is no reason to repeat the job. Default: the growth includes `prepare`.
   */
  readonly isForHeap?: true;
  /** Sets up a round, which is not measured. */
  readonly prepare: (round: Round) => Send | Promise<Send>;
}

/** Marks each of these works as one that writes nothing. */
export function reading<Name extends string>(works: Readonly<Record<Name, Work>>): Readonly<Record<Name, Work>> {
  const marked = Object.entries<Work>(works).map(([name, work]) => [name, { ...work, writesNothing: true }]);
  return Object.fromEntries(marked) as Record<Name, Work>;
}
