# etcd issue 741, Jepsen's result of 2014: a member that is cut off serves stale v2 reads. The remedy was `quorum=true`,
# and plain reads are still stale by design, so this plan fails on etcd-ts too. Its summary reports both read modes.
name: etcd-741
description: The leader is partitioned under a v2 register load; quorum reads are linearizable, and plain reads are not.
target: etcd
flags: { enable-v2: true }
clients: { deadline: 500ms }
v2: { clients: 12, reads: [quorum, plain] }
phases:
  - { name: registers, open: { ratePerSecond: 20 }, duration: 8s, mix: { put: 1, get-linearizable: 1 } }
faults:
  - { partition: { isolate: leader }, phase: registers, at: 1s, duration: 5s }
checks: [v2]
