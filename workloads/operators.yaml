# Routine maintenance, a frequent source of data loss in both Go etcd and etcd-ts.
name: operators
description: Defragmentation and compaction without writes; then snapshots and a member replacement under load.
keys: { prefix: operators/, count: 8, valueBytes: { 64: 1, 200000: 2 } }
clients: { deadline: 2s, watchersPerMember: 1 }
phases:
  - name: filling
    closed: { concurrency: 6 }
    duration: 2s
    mix: { put: 1 }
    measured: false
  # Without writes, the first change after the defragmentation is the compaction's large deletion.
  - name: quiet
    open: { ratePerSecond: 40 }
    duration: 4s
    mix: { get-linearizable: 1, get-serializable: 1 }
  - name: busy
    open: { ratePerSecond: 40 }
    duration: 5s
    mix: { get-linearizable: 3, get-serializable: 1, put: 3, update: 2, delete: 1 }
faults:
  - { defragment: { every: 100ms }, phase: quiet, at: 1s, duration: 500ms }
  - { compact: { keep: 0 }, phase: quiet, after: defragment, at: 100ms, duration: 1s }
  - { save-snapshots: { every: 500ms }, phase: busy }
  - { replace-member: { member: follower }, phase: busy, at: 200ms, duration: 2s }
checks: [linearizable, serializable, watch, converged, hashes]
