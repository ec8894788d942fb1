# The load of the nightly suite's comparison: faultline compare ts=LAST ts --plan paired --limit 'list.steady.p50 2x'
# Every member gets the same share of it, so that the CPU cost does not depend on which one leads.
name: paired
description: Reads in both modes, writes, watches, lists and leases at a steady rate, to compare two builds.
keys: { prefix: faultline/paired/, count: 400, preload: auto, distribution: zipfian, valueBytes: 256 }
clients: { connectionsPerMember: 2, deadline: 2s, watchersPerMember: 1 }
# A run has about 100 lists of each kind. A slower store gets fewer, so more of them would blur its CPU per request.
kubernetes: { apiServers: 3, pageKeys: 100, listEvery: 500ms, compactEvery: 5s, keysPerLease: 500 }
# 30 keepalives, 5 grants and 5 revocations per second.
leases: { count: 30, ttl: 10s, keepAliveEvery: 1s, replaceEvery: 6s, abandon: false }
phases:
  - name: steady
    open: { ratePerSecond: 600, arrivals: poisson }
    duration: 20s
    mix: { get-linearizable: 42, get-serializable: 42, put: 10, update: 5, delete: 1 }
