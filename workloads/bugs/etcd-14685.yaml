# etcd issue 14685: before 3.5.6, a member killed during defragmentation skips an acknowledged entry or applies it
# twice.
name: etcd-14685
description: A member is defragmented continuously and killed repeatedly; it must recover every acknowledged write exactly once.
target: etcd@3.5.4
members: 1
flags: { heartbeat-interval: 10, election-timeout: 100 }
keys: { count: 100, valueBytes: 100000 }
phases:
  - { name: crashes, closed: { concurrency: 20 }, duration: 20s, mix: { put: 1 } }
faults:
  - { defragment: { every: 100ms }, phase: crashes }
  - { nemesis: { kinds: { kill: 1 }, faultDuration: 200ms, quietPeriod: 1s }, phase: crashes }
checks: [linearizable, converged]
