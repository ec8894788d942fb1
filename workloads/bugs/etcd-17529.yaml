# etcd issue 17529: a slow watcher continues after a compaction, and silently misses the compacted events.
#
# The watch must be due a compaction notice while its send queue is full. The values are large, so that the queue frees
# one slot at a time, which is refilled at once. The writers need many connections, as the bandwidth limit hits them
# too.
name: etcd-17529
description: A watcher's bandwidth is a twelfth of the write rate, under constant compaction; its watch may be cancelled, but must not skip events.
target: etcd
members: 1
keys: { count: 1, valueBytes: 300000 }
clients: { connectionsPerMember: 20 }
compactions: { every: 100ms }
phases:
  - { name: slow readers, open: { ratePerSecond: 40 }, duration: 8s, mix: { put: 1 } }
faults:
  - { latency: { between: clients, kilobytesPerSecond: 1000 }, phase: slow readers }
checks: [watch]
