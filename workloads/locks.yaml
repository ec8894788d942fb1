# Locks, and transactions that read at a past revision, while the history is compacted and the leader is killed.
# On Go etcd 3.4.23 this plan finds etcd issue 18667.
name: locks
description: Locks, historical reads and new connections, with compactions, while the leader is killed.
keys: { prefix: locked/, count: 32 }
clients: { deadline: 2s }

locks: { clients: 6, names: 2, ttl: 6s, hold: 50ms }
compactions: { every: 2s }

phases:
  - name: steady
    open: { ratePerSecond: 150 }
    duration: 12s
    mix: { get-linearizable: 4, look-back: 4, put: 2, connect: 1 }

faults:
  - { kill: { member: leader }, phase: steady, at: 5s, duration: 2s }
