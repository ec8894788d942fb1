# A read-heavy load: 96 % reads, split evenly between the two read modes.
name: reads
description: "Mostly reads, half linearizable and half serializable: first each mode's maximum throughput, then a steady rate."
target: ts
members: 3

keys:
  prefix: reads/
  count: 1000
  preload: auto
  distribution: zipfian
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 2s

phases:
  - name: warm-up
    closed: { concurrency: 60 }
    duration: 1s
    untilSteady: 6s
    mix: { get-linearizable: 9, get-serializable: 9, put: 2 }
    measured: false
  # Closed loop: each read mode's maximum throughput. The two alternate, so that neither gains from running later.
  - name: serializable capacity
    closed: { concurrency: 60 }
    duration: 2s
    slices: 40
    mix: { get-serializable: 1 }
  - name: linearizable capacity
    closed: { concurrency: 60 }
    duration: 2s
    slices: 40
    mix: { get-linearizable: 1 }
  - name: steady
    open: { ratePerSecond: 1500 }
    duration: 12s
    mix: { get-linearizable: 48, get-serializable: 48, put: 4 }

checks: [linearizable, serializable, watch, converged]
