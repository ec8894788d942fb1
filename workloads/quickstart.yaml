# Three members, a mixed load, a leader partition, and the main checks.
name: quickstart
description: Reads in both modes, writes and watches, with a 13 s leader partition.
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
  # Few clients make small batches, so the members compile the same code that the steady load will run.
  - name: warm-up
    closed: { concurrency: 12 }
    duration: 14s
    untilSteady: 16s
    mix: { get-linearizable: 40, get-serializable: 40, put: 18, delete: 2 }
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
  # Open loop, at a rate that leaves two slow cores CPU to spare.
  - name: steady
    open: { ratePerSecond: 500, arrivals: poisson }
    duration: 36s
    mix: { get-linearizable: 40, get-serializable: 40, put: 19, delete: 1 }

# A cluster has 10 s to recover from each change. Both the partition and the load after it last longer than that.
faults:
  - partition: { isolate: leader }
    phase: steady
    at: 11s
    duration: 13s

checks: [linearizable, serializable, watch, converged]
