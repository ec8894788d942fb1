# etcd issue 18089: a watch that starts at the compaction revision misses that revision's event if it is a deletion.
name: etcd-18089
description: Watches start at the oldest uncompacted revision; they must receive every event from there on.
target: etcd
members: 1
clients: { watchFrom: oldest, rewatchEvery: 250ms }
phases:
  - name: begun again
    open: { ratePerSecond: 50 }
    duration: 5s
    mix: { put: 1, delete: 1 }
faults:
  - { compact: { every: 250ms, keep: 0 }, phase: begun again }
checks: [watch]
