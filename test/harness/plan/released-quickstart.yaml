# The quickstart of 0.4.0. Tests edit its text and name its lines, so it does not follow the shipped plan.
name: quickstart
description: Reads in both modes, writes and watches, with a 5 s leader partition.
target: ts
runtime: process
members: 3

keys:
  prefix: quickstart/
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
    duration: 1500ms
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
  # Open loop at a fixed rate: latency counts from each operation's scheduled start.
  - name: steady
    open: { ratePerSecond: 2400, arrivals: poisson }
    duration: 26s
    mix: { get-linearizable: 45, get-serializable: 45, put: 9, delete: 1 }

faults:
  - partition: { isolate: leader }
    phase: steady
    at: 11s
    duration: 5s

checks: [linearizable, serializable, watch, converged]
