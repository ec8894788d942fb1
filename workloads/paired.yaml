# The load of the nightly suite's comparison: faultline compare ts=LAST ts --plan paired --limit 'list.steady.p50 2x'
# Every member gets the same share of it, so that the CPU cost does not depend on which one leads.
name: paired
description: Reads in both modes, writes, watches, lists and leases at a steady rate, to compare two builds.
keys: { prefix: faultline/paired/, count: 400, preload: auto, distribution: zipfian, valueBytes: 256 }
clients: { connectionsPerMember: 2, deadline: 2s, watchersPerMember: 1 }
# Both builds get 40 lists of each kind in a run, however long they take.
kubernetes: { apiServers: 3, pageKeys: 100, listEvery: 1500ms, paceLists: true, compactEvery: 5s, keysPerLease: 500 }
# 30 keepalives, 5 grants and 5 revocations per second.
leases: { count: 30, ttl: 10s, keepAliveEvery: 1s, replaceEvery: 6s, abandon: false }
phases:
  - name: steady
    # Two clusters must leave room on two slow cores. On full cores both get the same CPU time, whatever they need.
    open: { ratePerSecond: 100, arrivals: poisson }
    duration: 20s
    mix: { get-linearizable: 42, get-serializable: 42, put: 10, update: 5, delete: 1 }
