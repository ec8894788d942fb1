/**
 * The situations at which the simulator aims: a member is between two steps of something, and just then it is cut off,
 * paused or crashed, or a client acts. Faults at random times reach most of them in one seed of hundreds.
 *
 * To add a transition, name it here, report it with `World.reach` (most are in world/transitions.ts), and list it in a
 * theme of episodes.ts that provokes it.
 */

/** The moments between two steps. Each belongs to one member, its subject, and many also have a peer. */
export const TRANSITIONS = [
  /** The subject asks for pre-votes. Its peer is the leader that it had. */
  "pre-vote",
  /** The subject writes its vote for itself. */
  "candidacy",
  /** The subject writes its vote for the peer. */
  "vote",
  /** The subject has been elected. Its peer is the previous leader. */
  "election",
  /** The subject gets one of the first acknowledgements of its term, from the peer. */
  "first acknowledgement",
  "step-down",
  /** The subject is asked to transfer its leadership to the peer. */
  "leadership transfer",
  /** The subject tells the peer to take over. */
  "TimeoutNow",
  /** The subject sends a write to its leader, the peer. */
  "forwarded proposal",
  /** The subject, a leader, writes new entries. */
  "append",
  /** The subject, a leader, advances its commit index. Its followers do not know that yet. */
  "commit",
  /** The subject rejects the entries of its leader, the peer. */
  "rejected append",
  /** The subject overwrites the end of its log. */
  "truncation",
  /** The subject has committed entries that it cannot apply in one turn. */
  "apply backlog",
  /** A change of membership is written by the leader, is written by a follower, and is committed by the leader. */
  "proposed change",
  "replicated change",
  "committed change",
  /** The subject copies its store for a follower. */
  "snapshot copy",
  /** The subject is offered a snapshot by the peer, and has its last chunk. */
  "snapshot offer",
  "snapshot arrival",
  /** The subject writes the snapshot's WAL record, replaces its store, and has loaded the new one. */
  "snapshot record",
  "snapshot installation",
  "restored snapshot",
  "log compaction",
  "store compaction",
  "new WAL segment",
  /** The subject, a leader, asks its followers to confirm a read or a lease request. */
  "read round",
  /** The subject asks its leader, the peer, for a read index. */
  "forwarded read",
  /** The subject gets a read index that it has not applied yet. */
  "waiting read",
  "watcher catch-up",
  /** The subject, a leader, writes the revocation of an expired lease, or a checkpoint. */
  "lease expiry",
  "lease checkpoint",
  "forwarded lease request",
  /** The subject opens its storage after a crash or a stop, loads its state, and begins to serve. */
  "recovery",
  "loaded state",
  "start of service",
] as const;

export type Transition = (typeof TRANSITIONS)[number];

/** What happens at a transition. A cut, a pause or a crash counts only if it hits the subject. */
export const STRIKES = ["cut", "pause", "crash", "client"] as const;

export type Strike = (typeof STRIKES)[number];

/** The name of a counter in `SeedResult.coverage`. */
export type Situation = `${Transition}: ${Strike}`;

export const SITUATIONS: readonly Situation[] = TRANSITIONS.flatMap((transition) =>
  STRIKES.map((strike) => situationOf(transition, strike)),
);

export function situationOf(transition: Transition, strike: Strike): Situation {
  return `${transition}: ${strike}`;
}
