# A member that applies a snapshot panics on an authenticated request. We found no report of this race.
#
# The member closes its old database before it gives the new one to its auth store, and a permission check in between
# reads the closed one. The loop is open, since a closed one's clients would all be waiting for the snapshot by then.
name: etcd-auth-snapshot
description: A follower serves authenticated reads while it catches up from a snapshot; it must not crash.
target: etcd@3.7.5
clients: { users: 1, watchersPerMember: 0 }
phases:
  - name: catch-up
    open: { ratePerSecond: 1000 }
    duration: 8s
    mix: { get-serializable: 100, put: 1 }
faults:
  - { partition: { isolate: follower, as: reject }, phase: catch-up, until: needs-snapshot }
checks: [converged]
