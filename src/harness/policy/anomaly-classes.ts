/** The classes of anomaly that the built-in checks of a store report, and that a suite's known failures can name. */

export const ANOMALY_CLASSES = [
  "changed cluster id",
  "changed member id",
  "changed member",
  "deposed leader",
  "diverged alarm list",
  "diverged auth store",
  "diverged lease list",
  "diverged member list",
  "diverged members",
  "diverged view",
  "duplicate event",
  "duplicate grant",
  "duplicate member id",
  "duplicate revision",
  "duplicate write",
  "early event",
  "failed write applied",
  "fencing token not increasing",
  "forbidden administration",
  "forbidden login",
  "forbidden nested operation",
  "forbidden open-ended watch",
  "forbidden put option",
  "forbidden read",
  "forbidden write",
  "future read",
  "future revision",
  "holder out of turn",
  "holder without a lease",
  "ineffective release",
  "leader without a lease",
  "leaders out of order",
  "leaked lease keys",
  "lost compaction",
  "lost history",
  "lost lease",
  "lost registration",
  "lost revocation",
  "lost update",
  "lost write",
  "malformed response",
  "malformed watch response",
  "missed event",
  "missing key",
  "missing refusal",
  "missing revision bump",
  "non-atomic expiry",
  "non-atomic transaction",
  "non-monotonic read",
  "not linearizable",
  "orphaned key",
  "phantom write",
  "premature expiry",
  "premature progress notification",
  "put on a dead lease",
  "reordered event",
  "revived lease",
  "split revision",
  "stale leader",
  "stale progress notification",
  "stale read",
  "stale restore",
  "stalled watch",
  "term regression",
  "two holders",
  "two leaders",
  "two lock holders",
  "unexplained revision",
  "unguarded call",
  "unrequested event",
  "write by a former holder",
  "wrong TTL",
  "wrong alarm list",
  "wrong auth store",
  "wrong cancellation",
  "wrong comparison",
  "wrong denial",
  "wrong error",
  "wrong event",
  "wrong leader value",
  "wrong lease keys",
  "wrong lease list",
  "wrong member list",
  "wrong metadata",
  "wrong prev_kv",
  "wrong restored auth store",
  "wrong restored members",
  "wrong result",
  "wrong value",
] as const;

export type AnomalyClass = (typeof ANOMALY_CLASSES)[number];

/** The classes that may show a wrong key or value, or just a wrong count or version beside the right ones. */
const MIXED_CLASSES: readonly AnomalyClass[] = ["wrong error", "wrong event", "wrong prev_kv", "wrong result"];

/** The classes that show a wrong field beside the data, which few clients depend on. */
const COSMETIC_CLASSES: readonly AnomalyClass[] = [
  "changed cluster id",
  "changed member id",
  "duplicate member id",
  "malformed response",
  "malformed watch response",
  "term regression",
  "wrong metadata",
];

export const LEAST_HARM_RANK = 2;

/** Sorts the most harmful classes first: lost writes, stale reads, missed events, and any that is not known here. */
export function harmRank(name: string | undefined): number {
  if (COSMETIC_CLASSES.some((one) => one === name)) return LEAST_HARM_RANK;
  return MIXED_CLASSES.some((one) => one === name) ? 1 : 0;
}

/** The classes which show that a store's contents or revision are wrong, after which any response can be. */
export const WRONG_STATE_CLASSES: readonly AnomalyClass[] = [
  "diverged members",
  "duplicate revision",
  "duplicate write",
  "failed write applied",
  "future read",
  "future revision",
  "lost write",
  "non-atomic transaction",
  "phantom write",
  "unexplained revision",
  "wrong comparison",
  "wrong event",
  "wrong metadata",
  "wrong value",
];

/** The classes which show that members, alarms, leases, users or roles are wrong, while the keys may be right. */
export const METADATA_CLASSES: readonly AnomalyClass[] = [
  "diverged alarm list",
  "diverged auth store",
  "diverged lease list",
  "diverged member list",
  "wrong alarm list",
  "wrong auth store",
  "wrong lease list",
  "wrong member list",
];
