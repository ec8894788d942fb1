/** The worst case in a run of each condition that no guarantee forbids, and that no request's latency shows. */

interface Episode {
  /** 0 if the run looked for the condition and never found it. */
  readonly durationNs: number;
  /** The name of the interval in which most of it fell, preferably one with faults. Absent if it fell in none. */
  readonly interval?: string;
}

/** Two members reported at the same time that they led. */
export interface LeaderOverlap extends Episode {
  /** The one that led first comes first. Empty if there was no overlap. */
  readonly members: readonly string[];
  /** Set if the readings were too far apart to rule out a longer overlap. */
  readonly isCoarse?: true;
}

/** A lease that was never renewed was still alive after its TTL. */
export interface LeaseOverrun extends Episode {
  readonly ttlSeconds: number;
  /** The part of the duration in which the faults left no quorum, so that no lease could expire. */
  readonly withoutQuorumNs: number;
  /** Set if the plan gives its abandoned leases a TTL of its own, and so asks when they expire. */
  readonly isAskedFor?: true;
  /** Set if an overdue lease was still alive when it was last queried, which makes the duration a lower bound. */
  readonly isUnended?: true;
}

/** Leases expired although their clients kept sending keepalives. */
export interface LostLeases {
  readonly count: number;
  /** The leases whose keepalives had failed for a whole TTL, and that were never heard of again. Absent if none. */
  readonly unanswered?: number;
  /** The first whose keepalives went to a member that no fault had disabled. Absent if there was none. */
  readonly unexpected?: { readonly member: string; readonly interval?: string };
}

/** After a heal, a member had not yet applied what the others had. */
export interface CatchUp {
  readonly durationNs: number;
  readonly member: string;
  /** The fault with whose heal the duration began. */
  readonly fault: string;
  /** How long TCP may have kept the member's connections silent after the heal. */
  readonly silenceNs: number;
  /** A member that was still behind when the load ended, which makes the duration a lower bound. */
  readonly stillBehind?: string;
  /** Set if that is `member`, but after a later heal than this one. */
  readonly hasEnded?: true;
}

/** During a fault on other members, or soon after it, the leader lost its office. */
export interface Deposition {
  readonly member: string;
  /** The last interval that had begun when the next leader was first seen. */
  readonly interval: string;
  /** How often that happened in the run. The other fields describe the first time. */
  readonly count: number;
}

/** Each is absent if the run could not observe it, and up to 0.8.0. */
export interface Episodes {
  readonly leaderOverlap?: LeaderOverlap;
  readonly leaseOverrun?: LeaseOverrun;
  readonly lostLeases?: LostLeases;
  readonly catchUp?: CatchUp;
  /** Also absent if there was none. */
  readonly deposition?: Deposition;
}
