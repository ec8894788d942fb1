# A relist storm: a partition leaves every member without a leader, so they cancel the watches of Kubernetes' API
# servers. Once there is a leader again, all API servers list all pods at the same time. The interval `relist` shows
# what that does to the other clients. For the largest cluster that Kubernetes supports: --set keys.count=150000
name: relist-storm
description: After a partition, six Kubernetes API servers list all pods at once, beside reads, writes and keepalives.
target: ts
members: 3

keys:
  prefix: /registry/pods/
  count: 50000
  valueBytes: 256
  preload: true

clients:
  connectionsPerMember: 2
  deadline: 3s
  watchersPerMember: 1

kubernetes:
  apiServers: 6
  # The page size of kube-apiserver's watch cache, and its interval between compactions.
  pageKeys: 10000
  compactEvery: 5m
  # As up to Kubernetes 1.24. For later releases, set 30s, and let the partition last for 40 s.
  relistAfter: 0s
  keysPerLease: 500

leases: { count: 200, ttl: 60s, keepAliveEvery: 1s, abandon: false }

phases:
  - name: warm-up
    closed: { concurrency: 10 }
    duration: 3s
    mix: { get-linearizable: 50, update: 50 }
    measured: false
  - name: steady
    open: { ratePerSecond: 500, arrivals: poisson }
    duration: 45s
    mix: { get-linearizable: 50, update: 50 }

# A leader without a quorum steps down within two election timeouts, and a member cancels watches after three more.
faults:
  - name: partition
    partition: { isolate: majority }
    phase: steady
    at: 8s
    duration: 7s

checks: [linearizable, watch, converged, lists, lease]
