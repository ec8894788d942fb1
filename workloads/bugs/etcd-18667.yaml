# etcd issue 18667: a transaction that reads a compacted revision fails on the member that received it, but the other
# members apply its put.
#
# Only the member that responds executes a transaction's reads, so a forbidden read has the same effect.
# `faultline run permissions --target etcd@3.6.17` shows that.
name: etcd-18667
description: Transactions put a key and read it at a past revision during compactions; the members must not diverge.
target: etcd
phases:
  - name: looking back
    open: { ratePerSecond: 100 }
    duration: 3s
    mix: { look-back: 1, get-linearizable: 1 }
faults:
  - { compact: { every: 500ms, keep: 0 }, phase: looking back }
checks: [linearizable, lists, converged, hashes]
