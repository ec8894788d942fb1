# A member that loses power just after it has applied a snapshot lacks those writes for good. We found no report; issue
# 22340, which 3.7.5 fixes, is about an earlier rename.
#
# Cause, in 3.7.5:
# 1. `OpenSnapshotBackend` (server/storage/backend.go) renames the received file over member/snap/db, and does not sync
#    the directory.
# 2. `applySnapshot` (server/etcdserver/server.go:1097) closes the old database, which commits it once more. Since 3.5.0
#    both share the hook that saves the consistent index, so the old contents are synced with the snapshot's index.
# 3. A power loss undoes the rename, so `db` is the old file again.
# 4. `RecoverSnapshotBackend` would repeat the rename if the database's index were below the snapshot's. It is not, so the
#    member logs "Skipping snapshot backend", and later deletes the received file as an orphan.
#
# To confirm without a power loss: make a hard link to the `db` of a follower that needs a snapshot. Once it has logged
# "closed old backend file", kill it, and move the link over `db`. It starts at its old revision, and never catches up.
#
# On ext4 with its default options, the window lasts until the next journal commit: about 5 s at most, and far less under
# a write load, so the plan's second phase only reads. The power loss needs root.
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
