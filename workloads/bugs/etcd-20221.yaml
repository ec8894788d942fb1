# etcd issue 20221: a member that catches up by snapshot sends old events to watches that start at a future revision.
name: etcd-20221
description: A follower is paused until it needs a snapshot; watches that start a million revisions ahead must receive nothing.
target: etcd
flags: { snapshot-count: 500 }
clients: { watchFrom: 1000000 }
phases:
  - { name: behind, closed: { concurrency: 500 }, duration: 25s, via: leader, mix: { put: 1 } }
  - { name: caught up, closed: { concurrency: 1 }, duration: 5s, mix: { put: 1 } }
faults:
  - { pause: { member: follower }, phase: behind }
checks: [watch]
