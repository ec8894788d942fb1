# etcd pull request 12292: before 3.5, the queue of expiring leases is ordered by wall time. A lease that is queued
# while the wall clock is ahead does not expire after the clock has been set back.
name: etcd-12292
description: The wall clock jumps forward and back; a lease that is not renewed must still expire.
target: etcd@3.4.23+instrumented
members: 1
leases: { count: 4, ttl: 4s, keepAliveEvery: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 10 }, duration: 4s, mix: { put: 1 } }
faults:
  - { clock: { member: n1, jump: 1h }, phase: steady, duration: 2s }
