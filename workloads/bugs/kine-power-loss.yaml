# kine acknowledges writes that are not on disk, because it opens SQLite with _synchronous=NORMAL, which does not sync the
# WAL at a commit. `power-loss` needs root.
#
# Control: --target etcd@3.7.5, or a copy of workloads/targets/kine.yaml with _synchronous=FULL.
name: kine-power-loss
description: kine on SQLite loses power under a write load; it must recover every acknowledged write.
target: kine
members: 1
keys: { prefix: /registry/pods/, count: 64 }
clients: { watchersPerMember: 0 }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 4s, mix: { get-linearizable: 30, update: 70 } }
faults:
  - { power-loss: { member: all }, phase: steady, at: 1500ms, duration: 100ms }
checks: [linearizable, converged]
