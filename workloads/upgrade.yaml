# A rolling upgrade: each member restarts with the new build on its existing data, while clients read and write.
name: upgrade
description: A rolling upgrade to another build under a mixed load with leases and watches.
target: ts
runtime: process
members: 3

keys:
  prefix: upgrade/
  count: 200
  distribution: zipfian
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 2s
  watchersPerMember: 1

leases: { count: 32, ttl: 10s, keepAliveEvery: 1s, via: every }

phases:
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 500ms
    mix: { put: 1, get-linearizable: 1 }
    measured: false
  - name: steady
    open: { ratePerSecond: 500, arrivals: poisson }
    duration: 34s
    mix: { get-linearizable: 35, get-serializable: 30, put: 20, update: 10, delete: 3, remove: 2 }

faults:
  - name: upgrade
    upgrade: { to: ts }
    phase: steady
    at: 4s
    duration: 24s

checks: [linearizable, serializable, watch, converged, lease]
