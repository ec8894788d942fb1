# Jepsen's register test over the v2 API, with quorum reads. It runs on etcd-ts, and on Go etcd up to 3.5.
name: v2
description: Clients read, write and compare-and-swap v2 keys while the leader is partitioned, killed and paused.
target: ts
members: 3
flags: { enable-v2: true }

clients: { deadline: 1s }

v2: { clients: 12, keys: 3, reads: [quorum] }

phases:
  - name: registers
    open: { ratePerSecond: 50 }
    duration: 24s
    mix: { put: 1, get-linearizable: 1 }

faults:
  - { partition: { isolate: leader }, phase: registers, at: 2s, duration: 4s }
  - { kill: { member: leader }, phase: registers, at: 9s, duration: 3s }
  - { pause: { member: leader }, phase: registers, at: 17s, duration: 4s }

checks: [v2, linearizable, converged]
