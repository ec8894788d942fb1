# One writer and many watchers. See watch-lag.steady.p99 (from a put's response to its event) and watch.steady.p99
# (from the put's start to its event).
name: watch-fan-out
description: One client writes through the leader, and 60 watchers receive the events.
target: ts
members: 3

keys:
  prefix: watch-fan-out/
  count: 100
  distribution: sequential
  valueBytes: 256

clients:
  connectionsPerMember: 1
  deadline: 2s
  # On each member, every second watcher covers half the keys.
  watchersPerMember: 20

phases:
  - name: warm-up
    closed: { concurrency: 1 }
    duration: 1s
    mix: { put: 1 }
    measured: false
  - name: steady
    open: { ratePerSecond: 150, arrivals: even }
    via: leader
    duration: 15s
    mix: { put: 1 }

checks: [linearizable, watch, converged]
