# A quick check of every guarantee without faults; finishes within ten seconds.
name: clients
description: Reads, writes, transactions, watches, Kubernetes-style lists and leases, all at once and without faults.
keys: { prefix: clients/, count: 24 }
clients: { connectionsPerMember: 2, deadline: 2s, watchersPerMember: 2, progressEvery: 250ms }
kubernetes: { apiServers: 2, pageKeys: 10, listEvery: 250ms, compactEvery: 1s, keysPerLease: 50 }
leases: { count: 8, ttl: 3s, keepAliveEvery: 2500ms }
phases:
  - name: steady
    open: { ratePerSecond: 300 }
    duration: 5s
    mix: { get-linearizable: 25, get-serializable: 15, put: 30, update: 15, delete: 10, remove: 5 }
checks: [linearizable, serializable, watch, converged, hashes, lease, lists]
