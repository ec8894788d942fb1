# A member that loses power just after it has applied a snapshot lacks those writes for good. We found no report.
#
# The member renames the snapshot over its database without syncing the directory, and then writes the snapshot's index
# into the old database as it closes it. If the rename is lost, the old database therefore looks up to date. The second
# phase only reads, because a sync of a new block would make ext4 commit the rename too. The power loss needs root.
name: etcd-lost-snapshot
description: The power fails just after a follower has caught up by snapshot; it must restart with all its data.
target: etcd@3.7.5
flags: { snapshot-count: 10, snapshot-catchup-entries: 5 }
keys: { count: 5 }
phases:
  - { name: behind, open: { ratePerSecond: 30 }, duration: 3s, mix: { put: 1 }, via: leader }
  - { name: catch-up, open: { ratePerSecond: 5 }, duration: 4s, mix: { get-linearizable: 1 }, via: leader }
faults:
  - { partition: { isolate: follower, as: reject }, phase: behind, at: 1s }
  - { power-loss: { member: all }, phase: catch-up, at: 700ms, duration: 100ms }
checks: [converged, hashes]
