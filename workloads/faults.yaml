# The common faults, one at a time, each healed before the next. A suite's `search` repeats this plan with new seeds.
name: faults
description: A mixed load with leases while members are killed, paused, partitioned and delayed, one fault at a time.
target: ts
runtime: process
members: 3

keys:
  prefix: faults/
  count: 200
  distribution: zipfian
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 2s
  watchersPerMember: 1

# The TTL is longer than any fault, and the keepalives go through every member.
leases: { count: 32, ttl: 10s, keepAliveEvery: 1s, via: every }

phases:
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 500ms
    mix: { put: 1, get-linearizable: 1 }
    measured: false
  - name: faults
    open: { ratePerSecond: 500, arrivals: poisson }
    duration: 32s
    mix: { get-linearizable: 35, get-serializable: 30, put: 20, update: 10, delete: 3, remove: 2 }

faults:
  - { kill: { member: leader }, phase: faults, at: 2s, duration: 2s }
  - { pause: { member: follower }, phase: faults, at: 8s, duration: 3s }
  - { partition: { isolate: leader }, phase: faults, at: 14s, duration: 3s }
  - { latency: { between: members, delay: 10ms, jitter: 5ms }, phase: faults, at: 20s, duration: 3s }
  - { kill: { member: all }, phase: faults, at: 25s, duration: 1s }

checks: [linearizable, serializable, watch, converged, lease]
