# etcd issue 22376: a key that one transaction deletes and re-creates is lost by a compaction at exactly that revision.
name: etcd-22376
description: Transactions delete and re-create one key during compactions; the key must still exist after a restart.
target: etcd@3.7.3
members: 1
keys: { count: 1 }
compactions: { every: 100ms }
phases:
  - { name: rewritten, open: { ratePerSecond: 1 }, duration: 8s, mix: { rewrite: 1 } }
faults:
  - { kill: { member: all }, phase: rewritten, at: 7s, duration: 500ms }
checks: [linearizable, converged]
