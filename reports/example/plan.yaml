# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: short
description: Reads in both modes, writes and watches, with a 4 s leader partition.
keys: { prefix: short/, count: 512, distribution: zipfian, valueBytes: 256 }
clients: { connectionsPerMember: 2 }
phases:
  - name: warm-up
    closed: { concurrency: 60 }
    duration: 500ms
    mix: { get-linearizable: 9, get-serializable: 9, put: 2 }
    measured: false
    untilSteady: 3s
  - { name: serializable capacity, closed: { concurrency: 60 }, duration: 1s, mix: { get-serializable: 1 }, slices: 20 }
  - { name: linearizable capacity, closed: { concurrency: 60 }, duration: 1s, mix: { get-linearizable: 1 }, slices: 20 }
  - name: steady
    open: { ratePerSecond: 1200 }
    duration: 11s
    mix: { get-linearizable: 45, get-serializable: 45, put: 9, delete: 1 }
faults:
  - { partition: { isolate: leader }, phase: steady, at: 3s, duration: 4s }
checks: [ linearizable, serializable, watch, converged ]
seed: 7
