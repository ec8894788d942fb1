/** The classes of anomaly that the built-in checks of a store report, and that a suite's known failures can name. */
import type { Failure } from "../model/failure.ts";
import { type Harm, worstHarm } from "../model/harm.ts";
import { type Deviation, harmOfDeviation } from "../model/store-traits.ts";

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
  "unexplained revision",
  "wrong metadata",
];

/** The harm of a finding or a violation. A class that is not known here counts as the worst. */
export function harmOfAnomaly(anomaly: {
  readonly class?: string | undefined;
  readonly deviation?: Deviation | undefined;
}): Harm {
  if (anomaly.deviation !== undefined) return harmOfDeviation(anomaly.deviation);
  if (COSMETIC_CLASSES.some((one) => one === anomaly.class)) return "difference";
  return MIXED_CLASSES.some((one) => one === anomaly.class) ? "response" : "data";
}

/** The worst harm among failures of which only the identities are known. */
export function harmOfFailures(failures: readonly Failure[]): Harm | null {
  return worstHarm(failures.map((failure) => (failure.kind === "violation" ? harmOfAnomaly(failure) : "availability")));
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

/** The classes of a read that returns an earlier state than it must. */
export const STALE_READ_CLASSES: readonly AnomalyClass[] = ["stale read", "missing key", "non-monotonic read"];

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
