# The steps of the quickstart in a third of the time, for continuous integration.
name: short
description: Reads in both modes, writes and watches, with a 4 s leader partition.
target: ts
runtime: process
members: 3

keys:
  prefix: short/
  count: 512
  distribution: zipfian
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 2s
  watchersPerMember: 1

phases:
  - name: warm-up
    closed: { concurrency: 60 }
    duration: 500ms
    untilSteady: 3s
    mix: { get-linearizable: 9, get-serializable: 9, put: 2 }
    measured: false
  # Closed loop: each read mode's maximum throughput. The two alternate, so that neither gains from running later.
  - name: serializable capacity
    closed: { concurrency: 60 }
    duration: 1s
    slices: 20
    mix: { get-serializable: 1 }
  - name: linearizable capacity
    closed: { concurrency: 60 }
    duration: 1s
    slices: 20
    mix: { get-linearizable: 1 }
  # Open loop at a fixed rate: latency counts from each operation's scheduled start.
  - name: steady
    open: { ratePerSecond: 1200, arrivals: poisson }
    duration: 11s
    mix: { get-linearizable: 45, get-serializable: 45, put: 9, delete: 1 }

faults:
  - partition: { isolate: leader }
    phase: steady
    at: 3s
    duration: 4s

checks: [linearizable, serializable, watch, converged]
