# The safety run that a build must pass before `faultline compare` measures its speed.
name: safety
description: Clients contend on a few keys during a 3 s leader partition.
target: ts
members: 3

keys:
  prefix: safety/
  count: 6
  valueBytes: 128

clients:
  connectionsPerMember: 2
  deadline: 1s
  watchersPerMember: 1

phases:
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 500ms
    mix: { get-linearizable: 1, put: 1 }
    measured: false
  # Many reads and few writes on a few keys expose a member that lags by even a millisecond.
  - name: steady
    open: { ratePerSecond: 1200, arrivals: poisson }
    duration: 9s
    mix: { get-linearizable: 17, get-serializable: 2, put: 1 }

faults:
  - partition: { isolate: leader }
    phase: steady
    at: 3s
    duration: 3s

checks: [linearizable, serializable, watch, converged]
