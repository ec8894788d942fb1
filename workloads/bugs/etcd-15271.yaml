# etcd issue 15271: a member that catches up by snapshot sends its watchers events that they have already received.
#
# A watch that has ever been unsynced is immune up to that revision, and a watch of all keys becomes unsynced when the
# member resumes, so each watch has one key. The leader keeps 5,000 entries for slow followers, so more than that must
# be written during the pause.
name: etcd-15271
description: A follower is paused until it needs a snapshot; its watches must not repeat events.
target: etcd
flags: { snapshot-count: 500 }
clients: { watchedKeys: 1 }
phases:
  - { name: rush, open: { ratePerSecond: 1500 }, duration: 8s, via: leader, mix: { put: 1 } }
faults:
  - { pause: { member: follower }, phase: rush, at: 1s, duration: 6s }
checks: [watch]
