# The nightly suite: tracks the performance of etcd-ts and two releases of Go etcd over time, and checks their
# consistency while members are killed, paused and partitioned. Its benchmarks need two fast cores, or more.
# To fail on the first slow night, name the previous build: faultline suite nightly --target ts=DIR --against ts=LAST
name: nightly
description: Benchmarks, watches, leases and faults on etcd-ts and two releases of Go etcd, in 35 minutes.
budget: 35m
# The release stays the same, because another one would start new baselines.
targets: [ts, etcd, etcd@3.7.3]
# A fixed build that runs first and last. A change in its CPU cost shows that the host's speed changed.
reference: etcd@3.7.3

# Only etcd-ts has a simulator. New seeds each night find what the fixed seeds of the gates miss.
simulation: { seeds: 600, fresh: true }

# Each plan runs once on each target, and its metrics are compared with those of earlier suite runs.
# `request.steady.cpu` includes warming up: in a plan with faults, `steady` is only the seconds before the first one.
plans:
  # These two run long enough to measure the CPU cost of a warm server.
  - plan: reads
    duration: 60s
    metrics:
      - request.steady.warm-cpu
      - get-serializable.serializable-capacity.throughput
      - get-linearizable.linearizable-capacity.throughput
      - get-serializable.steady.p99
      - get-linearizable.steady.p99
      - request.steady.cpu
  - plan: mixed
    duration: 60s
    metrics: [request.steady.warm-cpu, request.steady.cpu]
  - plan: watch-fan-out
    metrics: [watch.steady.p99, request.steady.cpu]
  - plan: lease-churn
    metrics: [put.steady.p99, keepalive.steady.p50, grant.steady.p50, revoke.steady.p50, request.steady.cpu]
  # The leader is partitioned from its peers.
  - plan: quickstart
    metrics: [put.run.outage, get-linearizable.run.outage, request.steady.cpu]
    # The partition lasts 13 s, and its heal would end a longer outage.
    thresholds: [put.run.outage < 10s]
  - plan: kubernetes
    metrics: [update.steady.p99, update.run.outage, list.steady.p50, list-unpaged.steady.p50, request.steady.cpu]
  # The whole API under faults. Old releases of Go etcd have known bugs in the watches that it opens.
  - plan: api
    targets: [ts, etcd@3.7.3]
    metrics: [request.steady.cpu]
  # Locks and historical reads. Old releases of Go etcd diverge on the latter (etcd issue 18667).
  # A kill ends this plan's `steady`, so the members' CPU time cannot be read at its end.
  - plan: locks
    targets: [ts, etcd@3.7.3]
    metrics: [handover.steady.p50]
  # Two members must serve without the third. Old releases of Go etcd have known bugs in its locks and watches.
  - plan: failover
    targets: [ts, etcd@3.7.3]
  # The leader is paused for longer than the lease TTL.
  - bugs/etcd-15247

# With --against, the targets of the same store are measured beside the previous build. The budget has time for this
# with one target.
compare:
  - plan: paired
    budget: 15m
    skipWithoutAgainst: true
    # These add to the default limits, such as +5% on CPU. Unlike more percentages, factors do not reduce the
    # statistical power of the defaults.
    limits:
      - get-linearizable.steady.p50 2x
      - get-serializable.steady.p50 2x
      - list.steady.p50 2x
      - list-unpaged.steady.p50 2x
      - grant.steady.p50 2x
      - keepalive.steady.p50 2x
  # As an optional entry, it takes its time from the search, and starts only after the required entries.
  - { plan: costs, budget: 10m, skipWithoutAgainst: true, optional: true }

# Repeated with new seeds until the budget is spent.
search: [faults]

# A confirmed regression in any tracked metric fails the suite until it is fixed, or listed here as the report suggests.
regressions: fail
accepted: []

# Known bugs of Go etcd, with their issue numbers in etcd-io/etcd. They do not fail the suite.
known:
  - { target: etcd, plan: kubernetes, check: watch, rule: Bookmarkable, issue: 15220 }
  - { target: etcd@*, plan: bugs/etcd-15247, check: lease, class: premature expiry, issue: 15247 }

keep: { suiteRuns: 30, failuresPerKind: 3, total: 10GB }
