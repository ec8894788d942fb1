# Host failures: the leader freezes for longer than the lease TTL, then all members are killed twice, right after
# acknowledging writes. From then on, everything must be recovered from disk.
name: crashes
description: The leader is paused for longer than the lease TTL; after a compaction, all members are killed twice.
keys: { prefix: crashes/, count: 24 }
clients: { connectionsPerMember: 2, deadline: 1s, watchersPerMember: 1 }
leases: { count: 48, ttl: 2s, keepAliveEvery: 300ms }
x-load: &load
  open: { ratePerSecond: 150, arrivals: poisson }
  mix: { get-linearizable: 70, get-serializable: 10, put: 20 }
phases:
  - { name: freeze, duration: 8s, <<: *load }
  - { name: crash, duration: 4s, <<: *load }
  - { name: another crash, duration: 4s, <<: *load }
faults:
  - { pause: { member: leader }, phase: freeze, at: 500ms, duration: 4500ms }
  - { compact: { keep: 0 }, phase: freeze, after: pause-leader, at: 2s, duration: 200ms }
  - { kill: { member: all }, phase: crash, at: 0ms, duration: 100ms }
  - { kill: { member: all }, phase: another crash, at: 0ms, duration: 100ms }
checks: [linearizable, serializable, watch, converged, hashes, lease]
