# Write throughput: every operation is replicated and fsynced.
name: writes
description: Puts and a few deletes, 80 % of them on 20 % of the keys; the rate ramps up in four steps.
target: ts
members: 3

keys:
  prefix: writes/
  count: 1000
  distribution: hot
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 2s

phases:
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 1s
    untilSteady: 4s
    mix: { put: 1 }
    measured: false
  - name: capacity
    closed: { concurrency: 60 }
    duration: 3s
    mix: { put: 1 }
  - name: rising
    open: { ratePerSecond: 200, to: 800, steps: 4 }
    duration: 12s
    mix: { put: 95, delete: 5 }

checks: [linearizable, watch, converged]
