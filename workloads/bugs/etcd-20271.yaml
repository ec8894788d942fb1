# etcd issue 20271: a member that is defragmented while it takes in a snapshot puts its old file back in the snapshot's place.
#
# It goes on with the snapshot, which it has open, and panics at its next start. The values are large, so that both take some time.
# With small values and the kill at once, every other failure is silent instead: the member serves without the snapshot's writes.
# A request that still waited for the old file may leave a db.tmp.* of etcd's in the working folder.
name: etcd-20271
description: A follower is defragmented while it catches up by a snapshot; it must start again afterwards, with all its data.
target: etcd@3.6.4
flags: { snapshot-count: 10, snapshot-catchup-entries: 5 }
keys: { valueBytes: 50000 }
phases:
  - { name: behind, open: { ratePerSecond: 50 }, duration: 10s, mix: { put: 1 } }
faults:
  - { partition: { isolate: follower }, phase: behind, at: 2s, duration: 1s }
  - { defragment: { together: 4 }, phase: behind, after: snapshot, duration: 500ms }
  - { kill: { member: all }, phase: behind, after: defragment, at: 1s, duration: 500ms }
checks: [converged]
