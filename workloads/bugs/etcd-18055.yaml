# etcd issue 18055: a member that is sent a second snapshot before it has opened the first deletes the first one's file, and panics.
#
# Its slow disk keeps the member behind, so each new leader sends it a snapshot, and the first of them has to wait for the defragments.
# A leader keeps its log for 30 s after it has sent one, so it takes several members that can lead. The slow disk needs root.
name: etcd-18055
description: A follower with a slow disk is defragmented while one leader after the other sends it a snapshot; it must not end.
target: etcd@3.7.3
members: 5
flags: { snapshot-count: 1, snapshot-catchup-entries: 1 }
phases:
  - { name: behind, open: { ratePerSecond: 50 }, duration: 25s, mix: { put: 1 } }
faults:
  - { disk: { is: slow, member: follower, sync: 15ms }, phase: behind }
  - { move-leader: { every: 300ms }, phase: behind }
  - { defragment: { together: 64 }, phase: behind, after: snapshot, duration: 18s }
checks: [converged]
