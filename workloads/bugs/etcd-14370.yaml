# etcd issue 14370: before 3.4.21 and 3.5.5, a single member acknowledges a write before it is in the WAL.
#
# Each value occupies new WAL blocks, which persist only once the fsync completes. `power-loss` needs root.
name: etcd-14370
description: A single member repeatedly loses power under a write load; it must recover every acknowledged write.
target: etcd@3.5.4
members: 1
flags: { heartbeat-interval: 10, election-timeout: 100 }
keys: { valueBytes: 4000 }
phases:
  - { name: outages, open: { ratePerSecond: 500 }, duration: 25s, mix: { put: 1 } }
faults:
  - { nemesis: { kinds: { power-loss: 1 }, faultDuration: 10ms, quietPeriod: 200ms }, phase: outages }
checks: [linearizable, converged]
