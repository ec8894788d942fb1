# etcd issue 19179: a member that is killed while it compacts throws away the deletion at the compacted revision when it goes on.
name: etcd-19179
description: A member is killed again and again while it compacts, slowly; a watch from the compacted revision on must be sent what was done there.
target: etcd@3.5.16
members: 1
flags: { experimental-compaction-batch-limit: 1, experimental-compaction-sleep-interval: 20ms, heartbeat-interval: 10, election-timeout: 100 }
clients: { watchFrom: oldest, watchAgainEvery: 100ms }
compactions: { every: 1s }
phases:
  - { name: killed, open: { ratePerSecond: 50 }, duration: 50s, mix: { put: 1, delete: 3 } }
faults:
  - { nemesis: { kinds: { kill: 1 }, each: 10ms, rest: 400ms }, phase: killed }
checks: [watch]
