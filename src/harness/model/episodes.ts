/** The worst case in a run of each condition that no guarantee forbids, and that no request's latency shows. */

import type { OperationClass } from "./operations.ts";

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

/** No request of one class succeeded through a member, while other members served. */
export interface Stall extends Episode {
  readonly member: string;
  readonly what: OperationClass;
  /** The longest part of the duration in which no fault had disabled the member. `interval` is that of this part. */
  readonly unexplainedNs: number;
}

/** The plan's watchers lacked an acknowledged put for longer than the faults of that time explain. */
export interface WatcherLag extends Episode {
  readonly members: readonly string[];
  /** The longest part of the duration in which no fault had hit those members. */
  readonly unexplainedNs: number;
  /** Set if that part began with the heal of this fault. */
  readonly healed?: string;
  /** Set if the members were on the side `others` of the interval's faults. */
  readonly isOfOthers?: true;
}

/** The median latency of one class through a member was many times that through its peers. */
export interface SlowMember {
  readonly member: string;
  readonly what: OperationClass;
  readonly interval: string;
  readonly p50Ns: number;
  readonly peers: readonly string[];
  /** The highest median among `peers`. */
  readonly peersP50Ns: number;
}

/** Each is absent if the run could not observe it, and up to 0.8.0. */
export interface Episodes {
  readonly leaderOverlap?: LeaderOverlap;
  readonly leaseOverrun?: LeaseOverrun;
  readonly lostLeases?: LostLeases;
  readonly catchUp?: CatchUp;
  /** Also absent if there was none. */
  readonly deposition?: Deposition;
  /** The worst of each member that had any, the worst first. Added when a run of 0.9.0 is read, as is the next. */
  readonly stalls?: readonly Stall[];
  /** The worst that outlasted a heal, and the worst other one. */
  readonly watcherLags?: readonly WatcherLag[];
  /** Also absent if there was none, and up to 0.9.0. */
  readonly slowMember?: SlowMember;
}
