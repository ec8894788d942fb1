# Load and checks without faults. Also works on an external cluster: --target endpoints=HOST:PORT,...
name: steady
description: Reads in both modes, writes and watches at a steady rate, without faults.
target: ts
runtime: process
members: 3

keys:
  prefix: faultline/steady/
  count: 512
  preload: auto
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
    untilSteady: 4s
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
    open: { ratePerSecond: 1000, arrivals: poisson }
    duration: 15s
    mix: { get-linearizable: 45, get-serializable: 45, put: 9, delete: 1 }

checks: [linearizable, serializable, watch, converged]
