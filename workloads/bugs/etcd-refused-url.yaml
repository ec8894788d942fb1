# A member that restarts applies a MemberUpdate that the cluster has refused, and lists one member with another's URL.
# We found no report.
#
# Cause, in 3.7.5: a membership change is validated when it is applied, so a refused one is in the log too. For a
# replayed entry, `ValidateConfigurationChange` (server/etcdserver/api/membership/cluster.go:307) checks nothing, but
# `applyConfChange` (server.go:2081) still changes the member list in memory and the transport. 3.6 validates a replayed
# change against its v2 store.
#
# To confirm: give `etcdctl member update` the peer URL of another member, which is refused, and restart a member before
# its next snapshot. It logs "ignored already updated member", and its `member list` has that URL twice. If the updated
# member leads, keepalives through the restarted one time out, because it forwards them to the wrong URL.
name: etcd-refused-url
description: A follower restarts after invalid membership changes were refused; they must still have no effect.
target: etcd@3.7.5
flags: { strict-reconfig-check: false }
phases:
  - { name: refuse, open: { ratePerSecond: 10 }, duration: 5s, mix: { put: 1 } }
  - { name: restart, open: { ratePerSecond: 10 }, duration: 3s, mix: { put: 1 } }
faults:
  - { admin: { requests: [invalid], every: 20ms }, phase: refuse }
  - { kill: { member: follower }, phase: restart, at: 500ms, duration: 100ms }
checks: [converged]
