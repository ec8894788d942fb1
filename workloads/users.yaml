# Authentication is on: users and permissions must survive every fault, and reach members that join later.
name: users
description: Users are added and deleted while members are killed and replaced; authorized requests must be served, and anonymous ones rejected.
clients: { connectionsPerMember: 2, users: 2 }
leases: { count: 10, ttl: 6s, keepAliveEvery: 500ms }
phases:
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 15s
    mix: { get-linearizable: 3, get-serializable: 2, put: 3, update: 1, delete: 1 }
faults:
  - { change-users: { every: 2s }, phase: steady }
  - { kill: { member: leader }, phase: steady, at: 2s, duration: 2s }
  - { replace-member: { member: follower }, phase: steady, at: 8s, duration: 5s }
checks: [linearizable, serializable, watch, converged, hashes, lease, auth]
