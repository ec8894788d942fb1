# etcd issue 22376 without a fault: a member that has compacted such a key away crashes when the key is read, and so
# do the others, until quorum is lost.
name: etcd-22376-members
description: Transactions delete and re-create one key during compactions; members must survive reads of that key.
target: etcd@3.7.4
keys: { count: 1 }
compactions: { every: 100ms }
phases:
  - { name: rewritten, open: { ratePerSecond: 5 }, duration: 8s, mix: { rewrite: 1, get-linearizable: 4 } }
checks: [linearizable, converged]
