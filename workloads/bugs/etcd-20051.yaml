# etcd pull request 20051: a member panics at its start if its WAL has a MemberUpdate of a member that was removed later.
#
# It loads the current members from its database, and then replays the configuration changes since its last snapshot.
name: etcd-20051
description: A member is updated and then removed; the others must still be able to restart.
target: etcd@3.6.0
flags: { strict-reconfig-check: false }
phases:
  - { name: updated, open: { ratePerSecond: 20 }, duration: 4s, mix: { put: 1 } }
  - { name: removed, open: { ratePerSecond: 20 }, duration: 3s, mix: { put: 1 } }
  - { name: restarted, open: { ratePerSecond: 20 }, duration: 4s, mix: { put: 1 } }
faults:
  - { admin: { requests: [member-update] }, phase: updated }
  - { replace-member: { member: follower }, phase: removed, duration: 1s }
  - { kill: { member: leader }, phase: restarted, at: 1s, duration: 1s }
checks: [converged]
