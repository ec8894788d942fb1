/** The defects that the checks count and tolerate in Go etcd, and in no other store. */

export type EtcdDeviation =
  | "stale-lease-view"
  | "keepalive-after-end"
  | "endless-ttl"
  | "leader-without-lease"
  | "prev-kv-after-cancel";

interface DeviationEntry {
  readonly summary: string;
  /** What one occurrence is, for counting. */
  readonly unit: string;
  /** What still fails Go etcd. */
  readonly limit: string;
}

/** No release has been shown to be free of any of these, so each applies to all. */
export const ETCD_DEVIATIONS: Readonly<Record<EtcdDeviation, DeviationEntry>> = {
  "stale-lease-view": {
    summary: "A leader answers lease requests from its memory, even if it is deposed or has entries left to apply.",
    unit: "lease",
    limit:
      "A lost or revived lease on a member that has responded in the newest term, and a list of keys that is older than every member's state.",
  },
  "keepalive-after-end": {
    summary: "The leader renews a lease before it has applied a revocation that another member has acknowledged.",
    unit: "lease",
    limit: "A keepalive through the member that reported the end, and a time-to-live request through any member.",
  },
  "endless-ttl": {
    summary: "During a leader change, a lease has 9,223,372,036 s (292 years) left.",
    unit: "lease",
    limit: "Any other excessive TTL, and this one if the leader has not changed since the grant.",
  },
  "leader-without-lease": {
    summary: "Campaign succeeds for a candidate whose lease expired while it waited.",
    unit: "campaign",
    limit: "A successful Proclaim of that candidate, and a Lock that is granted in the same way.",
  },
  "prev-kv-after-cancel": {
    summary: "Events that are still queued when their watch is cancelled lose their prev_kv.",
    unit: "event",
    limit: "A wrong prev_kv, and one that is missing before the client sent the cancellation.",
  },
};
