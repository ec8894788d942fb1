# Random requests from the whole KV, lease and watch API, with compactions, while members are partitioned, killed and
# paused. Every field of every response and watch event is checked.
name: api
description: Transactions, ranges, leases, watches and elections, with compactions, under a partition, a kill and a pause.
keys: { prefix: api/, count: 16 }
clients: { deadline: 1s }

# Go etcd before 3.4.31 and 3.5.13 fails the watch check through the step `watch-progress` (etcd issue 15220).
api: { clients: 9, ratePerSecond: 300 }
# The TTL exceeds the pause below.
campaigns: { clients: 3, ttl: 6s }
compactions: { every: 2s }

phases:
  - name: steady
    open: { ratePerSecond: 100 }
    duration: 30s
    mix: { get-linearizable: 3, get-serializable: 1, range: 1, put: 2, update: 2, delete: 1 }

faults:
  - { partition: { isolate: leader }, phase: steady, at: 4s, duration: 3s }
  - { kill: { member: leader }, phase: steady, at: 13s, duration: 2s }
  # Shorter than the leases' TTL: after a longer pause, Go etcd revokes live leases (etcd issue 15247).
  - { pause: { member: leader }, phase: steady, at: 22s, duration: 3s }
