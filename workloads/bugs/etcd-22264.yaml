# etcd issue 22264: every 100 ms, a member reads all revisions that a watcher lacks, although it sends at most 1,000 of
# them. It holds a lock that every write needs meanwhile, so a watcher that is far behind stalls the writes.
#
# The stall grows with the backlog, which is therefore a number of writes. After the cut, the watcher begins again at
# the oldest revision. etcd's guarantees allow slow writes, so the plan fails by its threshold. The phase `before` has
# the same load, for comparison. The check `watch` is left out, because it would wait minutes for the watcher.
name: etcd-22264
description: A watcher that is far behind must not stall the writes.
target: etcd@3.7.5
members: 1
keys: { count: 1000, valueBytes: 512 }
clients: { watchFrom: oldest }
x-load: &load { open: { ratePerSecond: 100 }, mix: { put: 1 } }
phases:
  - { name: backlog, closed: { concurrency: 128 }, duration: 10s, untilRequests: 200000, mix: { put: 1 }, measured: false }
  - { <<: *load, name: before, duration: 4s }
  - { <<: *load, name: behind, duration: 12s }
faults:
  - { cut-clients: { member: n1, as: reject }, phase: before, at: 3s, duration: 300ms }
checks: [converged]
thresholds: [put.behind.p50 < 25ms]
