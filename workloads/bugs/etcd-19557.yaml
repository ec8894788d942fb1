# etcd issue 19557: members that were promoted from learner under 3.5 are learners again in 3.6, which then fails to
# start.
name: etcd-19557
description: The members are replaced by learners, which are promoted; after an upgrade to the next minor version they must serve.
target: etcd@3.5.16
phases:
  - { name: replaced, open: { ratePerSecond: 50 }, duration: 18s, mix: { put: 1, get-linearizable: 1 } }
  - { name: upgraded, open: { ratePerSecond: 50 }, duration: 10s, mix: { put: 1, get-linearizable: 1 } }
faults:
  - { replace-member: { member: all, learner: true }, phase: replaced }
  - { upgrade: { to: etcd@3.6.17 }, phase: upgraded }
checks: [linearizable, converged]
