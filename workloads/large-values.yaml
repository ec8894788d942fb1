# etcd is not designed for large values, but gets them anyway. Its default request limit is 1.5 MiB.
name: large-values
description: Reads and writes of values from 10 KB to 1 MB.
target: ts
members: 3

keys:
  prefix: large-values/
  count: 50
  preload: auto
  valueBytes: { 10000: 80, 100000: 18, 1000000: 2 }

clients:
  connectionsPerMember: 2
  deadline: 5s

phases:
  - name: warm-up
    closed: { concurrency: 6 }
    duration: 1s
    mix: { put: 1 }
    measured: false
  - name: steady
    open: { ratePerSecond: 80 }
    duration: 15s
    mix: { get-linearizable: 40, get-serializable: 40, put: 20 }

checks: [linearizable, serializable, watch, converged]
