/** Which shipped plan catches which mutant. */
import type { MutantName } from "../../src/mutants/names.ts";

/**
 * The plan that catches each mutant, or null if none does. Most mutants without a plan need a rare message order or
 * lost unsynced writes, which the simulator provides.
 */
export const PLANS: Readonly<Record<MutantName, string | null>> = {
  "skip-sync": null,
  "lose-last-record": "crashes",
  "forget-vote": null,
  "read-locally": "safety",
  "stale-cache": "safety",
  "newest-page": "clients",
  "vote-twice": null,
  // This bug shows only if a member with a stale log is the first to campaign.
  "ignore-log": null,
  "unmatched-append": "elections",
  "truncate-always": null,
  "commit-earlier-terms": null,
  "read-unconfirmed": "pauses",
  "learner-votes": null,
  "stale-transfer": null,
  "overlapping-changes": null,
  "forget-members": null,
  "answer-early": "safety",
  "apply-twice": "crashes",
  "lease-unproven": null,
  "lease-forwarded": "bugs/etcd-15247",
  "lease-checkpoint-kept": null,
  "compact-too-much": "crashes",
  "snapshot-short": "operators",
  "store-zeros": "clients",
  "keep-deleted": "clients",
  "delete-two": "clients",
  "ignore-compares": "clients",
  "lease-hasty": "clients",
  drift: "clients",
  "keep-users": "users",
  "drift-roles": "users",
  "drift-leases": "api",
  "drift-alarms": "durability",
  "revive-members": "durability",
  "unsaved-promotion": "durability",
  "unsaved-password": "durability",
  "update-and-login": "durability",
  "unsaved-compaction": "durability",
  "auth-nested": "permissions",
  "auth-denied-put": "permissions",
  "auth-kept-rights": "permissions",
  "auth-narrow": "permissions",
  "auth-any-password": "operations",
  "auth-open-admin": "operations",
  "auth-open-disable": "operations",
  "negative-limit": "permissions",
  "watch-loss": "clients",
  "watch-twice": "clients",
  "watch-puts-only": "clients",
  "watch-previous": "clients",
  "watch-old-value": "clients",
  "watch-order": "clients",
  "watch-cancelled": "kubernetes",
  "future-revision": "api",
  "defragment-brittle": "operators",
  "restore-short": "restore",
  "restore-gap": "restore",
  "restore-old-members": "restore",
  "restore-no-leases": "restore",
  "restore-no-roles": "restore",
  // It needs `bump: true`, which etcd 3.4.23 lacks, and the plan `restore` therefore does not set.
  "restore-unbumped": null,
  // The next three mutants violate no safety guarantee: any plan with puts fails them for liveness, with exit code 1.
  "failing-puts": null,
  "hanging-puts": null,
  hang: null,
  // The entry `interruptions` of the suite pull-request fails this mutant for liveness, with exit code 1.
  "snapshot-deadlock": null,
  // Any plan fails this mutant for liveness, with exit code 1.
  "false-unhealthy": null,
  // The plan five-members fails this mutant for liveness, with exit code 1.
  "large-quorum": null,
  // The next two mutants pass every plan alone. A suite fails them in an entry that has `comparePrevious`.
  "slow-failover": null,
  "reads-need-leader": null,
  // The plan bugs/etcd-20874 fails this mutant for liveness, with exit code 1.
  "hanging-promotion": null,
  // The plan bugs/etcd-13435 fails this mutant for liveness, with exit code 1.
  "keep-alarms": null,
  "remove-unknown": "bugs/etcd-15619",
  "update-promotes": "bugs/etcd-21736",
  // The next three mutants need `conformance --differential`.
  "key-limit-64k": null,
  "key-limit-255": null,
  "long-key-crash": null,
  // The next nine mutants are correct and available, only slow: `faultline compare` detects them.
  slower: null,
  "high-latency": null,
  "low-capacity": null,
  "slow-txn-range": null,
  "slow-put-tail": null,
  "slow-put": null,
  "costly-keepalive": null,
  "costly-txn": null,
  "unbatched-reads": null,
  // The next two mutants need ten minutes of the plan `soak`, which .ci/nightly gives them.
  "late-loss": null,
  leak: null,
  // It has no bug, and must pass every plan.
  "tiny-knobs": null,
};
