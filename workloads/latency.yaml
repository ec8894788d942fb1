# The cost of each read mode as members move apart: the same load with a one-way peer delay of 0, 5 and 20 ms.
name: latency
description: Reads in both modes and writes, with a one-way delay of 0, 5 and 20 ms between the members.
target: ts
runtime: process
members: 3

keys:
  prefix: latency/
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
    duration: 1500ms
    untilSteady: 6s
    mix: { get-linearizable: 1, get-serializable: 1, put: 2 }
    measured: false
  - name: together
    open: { ratePerSecond: 1000 }
    duration: 12s
    mix: { get-linearizable: 45, get-serializable: 45, put: 10 }
  - name: 5 ms apart
    open: { ratePerSecond: 1000 }
    duration: 12s
    mix: { get-linearizable: 45, get-serializable: 45, put: 10 }
  - name: 20 ms apart
    open: { ratePerSecond: 1000 }
    duration: 12s
    mix: { get-linearizable: 45, get-serializable: 45, put: 10 }

# Without `at` and `duration` a fault lasts for the whole phase.
faults:
  - latency: { between: members, delay: 5ms }
    phase: 5 ms apart
    name: 5-ms-apart
  - latency: { between: members, delay: 20ms }
    phase: 20 ms apart
    name: 20-ms-apart

checks: [linearizable, serializable, watch, converged]
