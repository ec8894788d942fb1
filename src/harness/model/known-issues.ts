/** The known bugs that a target can declare. */

/** Known bugs, which `faultline hunt` avoids so that it does not keep finding them. Numbers are etcd-io/etcd issues. */
export type KnownIssue =
  /** A watch progress notification can overtake events (15220). */
  | "progress-overtakes-events"
  /**
   * A watch from a compacted revision misses its delete (18089), or one from a future revision gets old events (20221).
   */
  | "watch-start-revision"
  /** A member that catches up by snapshot sends its watchers events again (15271). */
  | "snapshot-repeats-events"
  /** A waiter acquires a lock although its lease has expired (11456). */
  | "lock-without-lease"
  /** A transaction that reads a compacted revision fails on one member and is applied on the others (18667). */
  | "compacted-read-in-txn"
  /** A key that one transaction deleted and put is lost when that revision is compacted (22376). */
  | "compaction-loses-rewrite"
  /** A removed member panics on a Status request (21966). */
  | "removed-member-panics"
  /** A leader that was paused for longer than a TTL revokes leases that are alive (15247). */
  | "deposed-leader-revokes"
  /** A lease does not expire after the wall clock was set back (12292). */
  | "lease-wall-clock"
  /** The database has no checksums, so corrupted data is served. */
  | "no-checksums";
