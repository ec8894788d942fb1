# The shortest useful run: for commands that repeat a plan many times, and for benchmarking the harness itself.
name: trial
description: A 1.5 s leader partition under a light load; finishes within ten seconds.
keys: { prefix: trial/, count: 24 }
phases:
  - name: steady
    open: { ratePerSecond: 400 }
    duration: 4s
    mix: { get-linearizable: 5, get-serializable: 2, put: 3 }
faults:
  - { partition: { isolate: leader }, phase: steady, at: 500ms, duration: 1500ms }
checks: [linearizable, serializable, watch, converged]
