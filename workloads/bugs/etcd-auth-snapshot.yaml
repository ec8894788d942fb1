# A member that applies a snapshot panics on an authenticated request. We found no report of this race.
#
# Cause, in 3.7.5: `applySnapshot` (server/etcdserver/server.go) starts a goroutine that closes the old database in line
# 1092, and gives the new one to the auth store only in line 1113. A permission check in between reads the closed one.
#
# To confirm: add a sleep before `authStore.Recover`, enable authentication, and send serializable reads as a user to a
# follower that needs a snapshot. It logs "closed old backend file" but not "restored auth store", and panics with a nil
# pointer dereference in `bbolt.(*Tx).Bucket`.
#
# The plan's loop is open, since a closed one's clients would all be waiting for the snapshot by then.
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
