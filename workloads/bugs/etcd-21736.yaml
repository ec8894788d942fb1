# etcd pull request 21736: MemberUpdate replaces all Raft attributes of a member, so a learner is then listed as a voter.
#
# The flag only saves the 5 s that etcd requires between two membership changes.
name: etcd-21736
description: Updating the peer URLs of a learner must not promote it.
target: etcd@3.6.4
members: 1
flags: { strict-reconfig-check: false }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 5s, mix: { put: 1 } }
faults:
  - { admin: { requests: [member-update] }, phase: steady }
  - { grow: { by: 1, learner: true }, phase: steady, at: 500ms, duration: 500ms }
