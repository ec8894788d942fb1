# etcd issue 15271: a member that has caught up by a snapshot sends watchers once more what they were sent before.
#
# A watch that has ever fallen behind is spared up to there, and one of all keys falls behind when the member wakes up: so each has one key.
# The leader keeps 5,000 entries for those that lag, so more than that has to be written during the pause.
name: etcd-15271
description: A follower is paused until it needs a snapshot; its watches must not begin again.
target: etcd
flags: { snapshot-count: 500 }
clients: { watchedKeys: 1 }
phases:
  - { name: rush, open: { ratePerSecond: 1500 }, duration: 8s, ask: leader, mix: { put: 1 } }
faults:
  - { pause: { member: follower }, phase: rush, at: 1s, duration: 6s }
checks: [watch]
