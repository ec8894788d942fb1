# Tests the client library and the store together, as an application sees them.
name: recipes
description: Applications take locks, lead elections, discover a service and run transactions through partitions, a pause and a crash.
keys: { prefix: recipes/, count: 6 }
clients: { connectionsPerMember: 1, deadline: 2s }
recipes: { clients: 6, names: 2, ttl: 3s }
phases:
  - name: steady
    open: { ratePerSecond: 50 }
    duration: 40s
    mix: { get-linearizable: 1, put: 1 }
# Each fault outlasts the TTL, so that a client that knows only the affected member loses its session.
faults:
  - { partition: { isolate: leader }, phase: steady, at: 2s, duration: 6s }
  # Pausing the leader would fail the check on Go etcd, whose old leader revokes live leases (bugs/etcd-15247).
  - { pause: { member: follower }, phase: steady, at: 11s, duration: 6s }
  - { cut-clients: { member: follower }, phase: steady, at: 20s, duration: 6s }
  - { kill: { member: leader }, phase: steady, at: 29s, duration: 6s }
  # Compactions overtake the views of the clients that are cut off.
  - { compact: { every: 2s }, phase: steady, at: 1s, duration: 37s }
checks: [recipes, linearizable, converged]
