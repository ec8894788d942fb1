# The common classes of operation together, on values of several sizes.
name: mixed
description: Reads in both modes, puts, deletes and compare-and-swap transactions, on values of mixed sizes.
target: ts
members: 3

keys:
  prefix: mixed/
  count: 500
  preload: auto
  distribution: zipfian
  # One size, or a map from sizes to weights.
  valueBytes: { 100: 80, 1000: 15, 10000: 5 }

clients:
  connectionsPerMember: 2
  deadline: 5s

phases:
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 1s
    mix: { put: 1, get-linearizable: 1 }
    measured: false
  - name: steady
    open: { ratePerSecond: 500 }
    duration: 15s
    mix: { get-linearizable: 30, get-serializable: 30, put: 20, update: 14, delete: 3, remove: 3 }

checks: [linearizable, serializable, watch, converged]
