# etcd issue 17780: a member killed after compacting up to a deletion restarts at an earlier revision, and reuses
# revisions.
name: etcd-17780
description: A member is killed repeatedly while it is compacted up to the latest change; its revision must never decrease.
target: etcd
members: 1
flags: { experimental-compaction-batch-limit: 1, backend-batch-interval: 10s }
keys: { count: 1 }
compactions: { every: 100ms }
phases:
  - { name: killed, open: { ratePerSecond: 5 }, duration: 25s, mix: { put: 1, delete: 3 } }
faults:
  - { nemesis: { kinds: { kill: 1 }, faultDuration: 200ms, quietPeriod: 2s }, phase: killed }
checks: [linearizable, converged]
