# etcd pull request 13172: a member that learns from a snapshot that authentication is on stores no simple tokens.
#
# Logins succeed, but the member rejects every token until it restarts. A new member starts from a snapshot once the
# others have taken one.
name: etcd-13172
description: A new member starts from a snapshot while authentication is on; it must accept the tokens that it issues.
target: etcd@3.5.4
flags: { snapshot-count: 10, strict-reconfig-check: false }
clients: { users: 1 }
phases:
  - { name: replaced, open: { ratePerSecond: 20 }, duration: 10s, mix: { put: 1, get-linearizable: 1 } }
faults:
  - { replace-member: { member: follower }, phase: replaced, at: 2s, duration: 2s }
checks: [auth, converged]
