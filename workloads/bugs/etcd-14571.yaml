# etcd issue 14571: in 3.5.5 and 3.4.21, a member that starts from a snapshot lacks the users' permissions.
#
# It rejects their requests and does not apply their writes, so its data diverges. A new member starts from a snapshot
# once the others have taken one.
name: etcd-14571
description: A member is replaced by one with an empty disk while authentication is on; it must serve the same users as the others.
target: etcd@3.5.5
flags: { snapshot-count: 50 }
clients: { users: 1 }
phases:
  - { name: replaced, open: { ratePerSecond: 200 }, duration: 10s, mix: { put: 1, get-linearizable: 1 } }
faults:
  - { replace-member: { member: follower }, phase: replaced, at: 2s, duration: 5s }
checks: [auth, converged]
