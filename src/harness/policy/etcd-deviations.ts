/** The defects that the checks count and tolerate in Go etcd, and in no other store. */

export type EtcdDeviation =
  "stale-lease-view" | "keepalive-after-end" | "endless-ttl" | "leader-without-lease" | "prev-kv-after-cancel";

interface DeviationEntry {
  /** What Go etcd does, as Markdown for the manual. */
  readonly summary: string;
  /** What one occurrence is, for counting. */
  readonly unit: string;
  /** The similar behaviour that still fails a run on Go etcd, as Markdown for the manual. */
  readonly limit: string;
}

/** No release has been shown to be free of any of these, so each applies to all. */
export const ETCD_DEVIATIONS: Readonly<Record<EtcdDeviation, DeviationEntry>> = {
  "stale-lease-view": {
    summary:
      "A leader answers lease requests from its memory, even if it has been deposed or has not yet applied all log entries. A lease can therefore appear to be missing or alive when it is not, and its list of keys can be out of date.",
    unit: "lease",
    limit:
      "A member that has already responded in the newest Raft term loses a lease, or reports an ended lease as alive. Or a list of a lease's keys is older than the state of every member.",
  },
  "keepalive-after-end": {
    summary:
      "The leader accepts a keepalive for a lease whose revocation another member has acknowledged, because the leader has not yet applied that revocation.",
    unit: "lease",
    limit:
      "A keepalive succeeds through the same member that reported the end of the lease. Or a time-to-live request through any member shows the ended lease as alive.",
  },
  "endless-ttl": {
    summary: "During a leader change, a member reports that a lease has 9,223,372,036 s (292 years) left.",
    unit: "lease",
    limit:
      "A member reports any other TTL that is too high. Or it reports this TTL although the leader has not changed since the lease was granted.",
  },
  "leader-without-lease": {
    summary: "Campaign succeeds for a candidate whose lease expired while the candidate was waiting.",
    unit: "campaign",
    limit:
      "Proclaim also succeeds for the candidate whose lease has expired. Or Lock succeeds for a client whose lease expired while the client was waiting.",
  },
  "prev-kv-after-cancel": {
    summary:
      "When a client cancels a watch, the events that are still queued for that watch arrive without their `prev_kv`.",
    unit: "event",
    limit:
      "An event has a wrong `prev_kv`. Or an event lacks its `prev_kv` before the client has sent the cancellation.",
  },
};
