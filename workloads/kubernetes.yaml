# The access pattern of Kubernetes' API servers, during a leader partition: compare-and-swap writes, paginated and
# streamed lists, counts, watches with progress requests, and compaction by whichever API server is first.
name: kubernetes
description: Conditional writes with leases, paginated and streamed lists, watches and compaction during a 3 s leader partition.
target: ts
runtime: process
members: 3

keys:
  prefix: /registry/pods/
  count: 400
  distribution: zipfian
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 2s
  # The second watcher on each member covers half the keys. Every second watcher requests prev_kv.
  watchersPerMember: 2
  # Kubernetes requests progress only from etcd 3.4.31 and 3.5.13 on. On older releases the watch check finds etcd
  # issue 15220 (progress overtakes events) and the run exits with 2: on 3.4.23 in 3 of 3 runs, with no other finding.
  progressEvery: 250ms

kubernetes:
  apiServers: 3
  pageKeys: 50
  listEvery: 250ms
  compactEvery: 1s
  keysPerLease: 500

phases:
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 500ms
    mix: { update: 1 }
    measured: false
  - name: steady
    open: { ratePerSecond: 800, arrivals: poisson }
    duration: 14s
    mix: { get-linearizable: 20, update: 70, remove: 10 }

faults:
  - partition: { isolate: leader }
    phase: steady
    at: 5s
    duration: 3s

checks: [linearizable, watch, converged, lists]
