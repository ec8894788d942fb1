# etcd issue 20271: a member that is defragmented while applying a snapshot overwrites it with its old database file.
#
# It keeps serving from the open snapshot, and panics at its next start. The values are large, so that both steps take
# time. With small values and an immediate kill, every second failure is silent: the member serves without the
# snapshot's writes. A request that was still waiting for the old file may make etcd leave a db.tmp.* in the working
# directory.
name: etcd-20271
description: A follower is defragmented while it catches up by snapshot; it must restart afterwards with all its data.
target: etcd@3.6.4
flags: { snapshot-count: 10, snapshot-catchup-entries: 5 }
keys: { valueBytes: 50000 }
phases:
  - { name: behind, open: { ratePerSecond: 50 }, duration: 10s, mix: { put: 1 } }
faults:
  - { partition: { isolate: follower }, phase: behind, at: 2s, duration: 1s }
  - { defragment: { concurrency: 4 }, phase: behind, after: snapshot, duration: 500ms }
  - { kill: { member: all }, phase: behind, after: defragment, at: 1s, duration: 500ms }
checks: [converged]
