# A member that is removed while a client waits for its physical compaction panics instead of shutting down. We found no
# report of this race; issue 22189 has the same one for Status requests.
#
# Cause, in 3.7.5: `Cleanup` (server/etcdserver/server.go) closes the store in line 960, which releases the waiting
# request, and the database in line 966. Nothing orders the `ForceCommit` of `Compact` (v3_server.go:413) before that.
#
# To confirm: slow compactions down with the plan's flags, send `etcdctl compaction --physical` to a member, and remove
# that member while the request waits. It panics with a nil pointer dereference in `common.(*InBucket).RootPage`.
#
# Each `compact` fault leaves one request waiting on n1, which leads because it began alone. One request that loses the
# race is enough.
name: etcd-late-commit
description: A member that is removed during a physical compaction must shut down cleanly.
target: etcd@3.7.5
members: 1
flags: { strict-reconfig-check: false, compaction-batch-limit: 1, compaction-sleep-interval: 40ms }
keys: { count: 1 }
phases:
  - { name: grow, open: { ratePerSecond: 20 }, duration: 3s, mix: { put: 1 } }
  - { name: steady, open: { ratePerSecond: 10, arrivals: even }, duration: 8s, mix: { put: 1 } }
faults:
  - { reconfigure: { steps: [add-learner, promote, add] }, phase: grow }
  - { compact: { keep: 0 }, phase: steady }
  - { compact: { keep: 0 }, phase: steady, at: 300ms }
  - { compact: { keep: 0 }, phase: steady, at: 600ms }
  - { reconfigure: { steps: [remove-leader] }, phase: steady, at: 900ms, duration: 100ms }
checks: [converged]
