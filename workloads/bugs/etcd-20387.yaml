# etcd pull request 20387: a member panics at its start if its WAL has the promotion of a member that was removed later.
#
# It loads the current members from its database, and then replays the configuration changes since its last snapshot.
name: etcd-20387
description: A learner is promoted and then removed; the other members must still be able to restart.
target: etcd@3.6.0
flags: { strict-reconfig-check: false }
phases:
  - { name: grown, open: { ratePerSecond: 20 }, duration: 4s, mix: { put: 1 } }
  - { name: restarted, open: { ratePerSecond: 20 }, duration: 4s, mix: { put: 1 } }
faults:
  - { grow: { by: 1, learner: true }, phase: grown, duration: 2s }
  - { kill: { member: follower }, phase: restarted, at: 1s, duration: 1s }
checks: [converged]
