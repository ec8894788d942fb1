# etcd issue 18055: a member that receives another snapshot before opening the first deletes that file, and panics.
#
# A slow disk keeps the member behind, so each new leader sends it a snapshot, and defragmentation delays the first one.
# A leader keeps its log for 30 s after sending a snapshot, so several leaders are needed. The slow disk needs root.
name: etcd-18055
description: A follower with a slow disk is defragmented while successive leaders send it snapshots; it must not crash.
target: etcd@3.7.3
members: 5
flags: { snapshot-count: 1, snapshot-catchup-entries: 1 }
phases:
  - { name: behind, open: { ratePerSecond: 50 }, duration: 25s, mix: { put: 1 } }
faults:
  - { disk: { is: slow, member: follower, sync: 40ms }, phase: behind }
  - { move-leader: { every: 300ms }, phase: behind }
  - { defragment: { concurrency: 64 }, phase: behind, after: snapshot, duration: 18s }
checks: [converged]
