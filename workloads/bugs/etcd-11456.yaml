# etcd issue 11456: a waiter is granted a lock although its lease has expired, so two clients can hold the lock.
name: etcd-11456
description: Many clients contend for one lock, and some let their leases expire while waiting; those must not acquire it.
target: etcd
locks: { clients: 24 }
phases:
  - { name: in line, open: { ratePerSecond: 10 }, duration: 12s, mix: { put: 1 } }
checks: [lock]
