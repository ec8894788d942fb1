name: locks
description: Locks, elections and leases with compactions, while a follower falls behind and needs a snapshot.
keys: { prefix: data/, count: 8 }
clients: { deadline: 2s }
locks: { clients: 6, names: 2, ttl: 2s, hold: 50ms }
campaigns: { clients: 3, ttl: 2s, hold: 50ms }
compactions: { every: 1s }
phases:
  - name: steady
    open: { ratePerSecond: 100 }
    duration: 14s
    mix: { get-linearizable: 1, range: 1, put: 2, delete: 1 }
faults:
  - { fall-behind: { member: follower }, phase: steady, at: 3s, duration: 4s }
