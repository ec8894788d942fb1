# etcd issue 20426: a leader that has committed nothing since its restart sends a snapshot that fails an assertion.
#
# The assertion is one of those that ETCD_VERIFY switches on, as in etcd's own tests. The load is light, so that all
# members are killed in a quiet moment. The control is the same plan without `flags`: no member needs a snapshot.
name: etcd-20426
description: A follower is behind when all members are killed; it must catch up from the new leader's first snapshot.
target: etcd@3.7.5
env: { ETCD_VERIFY: all }
flags: { snapshot-count: 2, snapshot-catchup-entries: 1 }
phases:
  - { name: first, open: { ratePerSecond: 3 }, duration: 7s, mix: { put: 1 } }
  - { name: second, open: { ratePerSecond: 3 }, duration: 7s, mix: { put: 1 } }
faults:
  - { kill: { member: follower }, phase: first, at: 300ms, duration: 3s }
  - { kill: { member: all }, phase: first, at: 3250ms, duration: 100ms }
  - { kill: { member: follower }, phase: second, at: 300ms, duration: 3s }
  - { kill: { member: all }, phase: second, at: 3250ms, duration: 100ms }
checks: [converged]
