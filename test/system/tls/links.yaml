# The faults on links and processes under mutual TLS, beside every workload. `.ci/nightly` runs it, and it must pass.
name: tls-links
members: 4
clientTls: mutual
keys: { count: 60 }
clients: { deadline: 3s }
leases: { count: 4, ttl: 60s, keepAliveEvery: 1s }
locks: { clients: 2, ttl: 30s, hold: 400ms }
campaigns: { clients: 2, ttl: 30s, hold: 400ms }
recipes: { clients: 2, hold: 1s }
kubernetes: { apiServers: 1, pageKeys: 30, listEvery: 2s, compactEvery: 20s, keysPerLease: 500 }
# Under these faults, the checks of leases and watches would find Go etcd's known bugs.
checks: [linearizable, converged]
phases:
  - name: steady
    open: { ratePerSecond: 30 }
    duration: 2m
    mix: { get-linearizable: 4, put: 4, connect: 1 }
x-brief: &brief { phase: steady, at: 2s, duration: 3s }
faults:
  - { name: far-clients, latency: { between: clients, delay: 50ms }, <<: *brief }
  - { name: far-peers, latency: { between: members, delay: 30ms }, <<: *brief, after: far-clients }
  - { name: loss, packet-loss: { between: clients, percent: 10 }, <<: *brief, after: far-peers }
  - { name: drop, cut-clients: { member: follower, as: drop }, <<: *brief, after: loss }
  - { name: reset, cut-clients: { member: follower, as: reset }, <<: *brief, after: drop }
  - { name: truncate, cut-clients: { member: follower, as: truncate }, <<: *brief, after: reset }
  - { name: link, cut-link: { between: n1/n2 }, <<: *brief, after: truncate }
  - { name: bridge, bridge: {}, <<: *brief, after: link }
  - { name: ring, ring: {}, <<: *brief, after: bridge }
  - { name: partition, partition: { isolate: leader }, <<: *brief, after: ring }
  - { name: pause, pause: { member: follower }, <<: *brief, after: partition }
  - { name: kill, kill: { member: leader }, <<: *brief, after: pause }
  - { name: stop, stop: { member: follower }, <<: *brief, after: kill }
  - { name: nemesis, nemesis: { kinds: { kill: 1, partition: 1 } }, <<: *brief, after: stop, duration: 6s }
