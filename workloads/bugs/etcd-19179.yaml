# etcd issue 19179: a member killed during a compaction drops the tombstone at the compaction revision when it resumes.
#
# In 3.4.23 and 3.5.4, issue 18089 hides this bug, because it drops the same event without a crash.
name: etcd-19179
description: A member is killed repeatedly during slow compactions; a watch from the compaction revision must receive that revision's event.
target: etcd@3.5.16
members: 1
flags: { experimental-compaction-batch-limit: 1, experimental-compaction-sleep-interval: 20ms, heartbeat-interval: 10, election-timeout: 100 }
clients: { watchFrom: oldest, rewatchEvery: 100ms }
compactions: { every: 1s }
phases:
  - { name: killed, open: { ratePerSecond: 50 }, duration: 50s, mix: { put: 1, delete: 3 } }
faults:
  - { nemesis: { kinds: { kill: 1 }, faultDuration: 10ms, quietPeriod: 400ms }, phase: killed }
checks: [watch]
