# Every fault that excuses only a part of the cluster, or only some errors, held past the recovery time. A correct store
# must pass, so a failure means that a fault explains too little. Needs root.
name: held-faults
keys: { prefix: held/, count: 60 }
clients: { deadline: 2s, watchersPerMember: 1, progressEvery: 1s }
# This plan tests liveness. Under these faults, the other checks would find Go etcd's issues 11456, 15220 and 15247.
checks: [converged]

leases: { count: 4, ttl: 30s, keepAliveEvery: 1s, via: every, abandon: 6 }
locks: { clients: 3, ttl: 3s }
campaigns: { clients: 3, ttl: 3s, hold: 400ms }
recipes: { clients: 2, hold: 1s }
kubernetes: { apiServers: 3, pageKeys: 30, listEvery: 1s, compactEvery: 20s, keysPerLease: 500 }
compactions: { every: 20s }
# Without `historical`, on which the members of old releases diverge (etcd issue 18667).
api:
  ratePerSecond: 20
  mix: { put: 2, delete-range: 1, lease: 2, query: 2, txn: 2, nested-txn: 1, watch: 1, watch-past: 1, watch-progress: 1 }

phases:
  - name: steady
    open: { ratePerSecond: 30 }
    # The faults take 660 s, and their injection and healing some more.
    duration: 13m
    mix: { get-linearizable: 4, get-serializable: 2, range: 1, put: 4, update: 2, delete: 1, connect: 1 }

x-brief: &brief { phase: steady, at: 1s, duration: 12s }
x-held: &held { phase: steady, at: 4s, duration: 20s }
faults:
  # The faults that take out no member.
  - { admin: { every: 500ms }, <<: *brief, at: 5s }
  - { compact: {}, <<: *brief, after: admin }
  - { defragment: {}, <<: *brief, after: compact }
  - { save-snapshots: {}, <<: *brief, after: defragment }
  # The longest delays that explain nothing, and those that explain errors only on the delayed member.
  - { name: near-peers, latency: { between: members, delay: 40ms, jitter: 10ms }, <<: *brief, after: save-snapshots }
  - { name: near-clients, latency: { between: clients, delay: 50ms }, <<: *brief, after: save-snapshots }
  - { name: far-follower, latency: { between: members, member: follower, delay: 490ms }, <<: *held, after: near-peers }
  - { name: far-in, latency: { between: members, member: follower, direction: in, delay: 990ms }, <<: *held, after: far-follower }
  - { name: far-clients, latency: { between: clients, member: leader, delay: 490ms }, <<: *held, after: far-in }
  - { name: slow-peers, latency: { between: members, delay: 300ms, jitter: 200ms }, <<: *brief, after: far-clients }
  - { name: slow-clients, latency: { between: clients, delay: 700ms, jitter: 400ms }, <<: *brief, after: slow-peers }
  - { packet-loss: { between: members, percent: 20 }, <<: *brief, after: slow-clients }
  - { quota: { megabytes: 8 }, <<: *brief, after: packet-loss-members, at: 11s, duration: 15s }
  # Each of these lasts long enough for an expiry or a lock to become overdue.
  - { kill: { member: leader }, <<: *held, after: quota, at: 12s }
  - { kill: { member: follower }, <<: *held, after: kill-leader }
  - { stop: { member: leader }, <<: *held, after: kill-follower }
  - { stop: { member: follower }, <<: *held, after: stop-leader }
  - { pause: { member: leader }, <<: *held, after: stop-follower }
  - { pause: { member: follower }, <<: *held, after: pause-leader }
  - { power-loss: { member: leader }, <<: *held, after: pause-follower }
  - { power-loss: { member: follower }, <<: *held, after: power-loss-leader }
  - { name: cut-leader, cut-clients: { member: leader }, <<: *held, after: power-loss-follower }
  - { name: cut-follower, cut-clients: { member: follower }, <<: *held, after: cut-leader }
  - { name: drop-leader, partition: { isolate: leader, as: drop }, <<: *held, after: cut-follower }
  - { name: drop-follower, partition: { isolate: follower, as: drop }, <<: *held, after: drop-leader }
  - { name: reject-leader, partition: { isolate: leader, as: reject }, <<: *held, after: drop-follower }
  - { name: reject-follower, partition: { isolate: follower, as: reject }, <<: *held, after: reject-leader }
  - { name: reset-leader, partition: { isolate: leader, as: reset }, <<: *held, after: reject-follower }
  - { name: reset-follower, partition: { isolate: follower, as: reset }, <<: *held, after: reset-leader }
  # The quiet periods outlast the recovery time too.
  - { nemesis: { kinds: { kill: 1, partition: 1 }, quietPeriod: 14s }, <<: *brief, after: reset-follower, at: 4s, duration: 32s }
  - { disk: { is: full, member: follower }, <<: *held, after: nemesis, at: 2s, duration: 24s }
