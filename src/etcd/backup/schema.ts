/**
 * Maps etcd's buckets (server/storage/schema) to ours. The rows of `alarm`, `key` and `lease` are identical, as are the
 * compaction revisions in `meta`. For users and roles, see auth/buckets.ts.
 */
export const SAME_BUCKETS = ["alarm", "key", "lease"] as const;
/** The `meta` key of the last requested compaction. `finishedCompactRev` holds the last one that finished. */
export const SCHEDULED_COMPACTION = "scheduledCompactRev";
export const COMPACTION_ROWS: readonly string[] = ["finishedCompactRev", SCHEDULED_COMPACTION];
