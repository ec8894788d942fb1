# The reads of a controller or API server that fills its cache: 1,000 keys at a time, while others write.
name: ranges
description: "Range reads of 1,000 keys: first at maximum throughput, then at a steady rate alongside writes and point reads."
target: ts
members: 3

keys:
  prefix: ranges/
  count: 5000
  preload: auto
  valueBytes: 256
  # Keys per range read.
  perRange: 1000

clients:
  connectionsPerMember: 2
  deadline: 5s

phases:
  - name: filling
    closed: { concurrency: 60 }
    duration: 4s
    mix: { put: 1 }
    measured: false
  - name: capacity
    closed: { concurrency: 6 }
    duration: 3s
    mix: { range: 1 }
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 15s
    mix: { range: 20, get-linearizable: 40, put: 40 }

checks: [linearizable, watch, converged]
