# etcd issue 18810: a defragmentation that fails leaves the database without its transactions, so the next request
# panics. The second phase only reads, because a member rightly exits if it cannot write its WAL or commit.
name: etcd-18810
description: A member with a full disk is defragmented; the request may fail, but the member must not crash.
target: etcd
members: 1
keys: { count: 5 }
phases:
  - { name: fill, open: { ratePerSecond: 20 }, duration: 1s, mix: { put: 1 } }
  - { name: full, open: { ratePerSecond: 20 }, duration: 4s, mix: { get-serializable: 1 } }
faults:
  - { defragment: { every: 300ms }, phase: full }
  - { disk: { is: full, member: n1 }, phase: full, at: 1s, duration: 2s }
checks: [converged]
