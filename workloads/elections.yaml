# Election safety: the leader is killed just as a follower that missed the latest writes rejoins. That follower must
# not be elected.
name: elections
description: The leader is killed as a partitioned follower rejoins; the next leader must have every committed write.
keys: { prefix: elections/, count: 24 }
clients: { connectionsPerMember: 2, deadline: 1s }
phases:
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 13s
    mix: { get-linearizable: 5, get-serializable: 1, put: 4 }
faults:
  - { partition: { isolate: follower }, phase: steady, at: 500ms, duration: 1500ms }
  - { kill: { member: leader }, phase: steady, at: 1900ms, duration: 1s }
  - { partition: { isolate: follower }, phase: steady, at: 4500ms, duration: 1500ms }
  - { kill: { member: leader }, phase: steady, at: 5900ms, duration: 1s }
  - { partition: { isolate: follower }, phase: steady, at: 8500ms, duration: 1500ms }
  - { kill: { member: leader }, phase: steady, at: 9900ms, duration: 1s }
checks: [linearizable, serializable, watch, converged]
