# etcd pull request 14322: a watch with an invalid token is refused with "permission denied".
#
# A member that restarts loses the simple tokens from before its last snapshot. The load goes through the leader,
# because any other request to the follower would renew the token.
name: etcd-14322
description: A follower restarts while authentication is on; its watchers must be able to resume.
target: etcd@3.5.4
flags: { snapshot-count: 1, heartbeat-interval: 50, election-timeout: 500 }
clients: { users: 1, rewatchEvery: 100ms }
phases:
  - { name: steady, open: { ratePerSecond: 10 }, duration: 15s, mix: { put: 1 }, via: leader }
faults:
  - { kill: { member: follower }, phase: steady, at: 2s, duration: 100ms }
