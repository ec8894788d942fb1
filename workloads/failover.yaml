# Two members of three must serve without the third. Each fault, and the quiet end, outlasts the recovery time by 15 s,
# in which every connected member gets at least 20 requests of each shape. A shorter `--duration` defeats that.
# A suite stretches the plan for a target file with a longer recovery time.
# On Go etcd 3.4.23 this plan can also find etcd issues 11456 (locks) and 15220 (watch progress).
name: failover
description: Lists, locks, watches and leases while the leader is killed for 25 s, and the next one is isolated for 25 s.
keys: { prefix: failover/, count: 100, preload: auto }
# These watches stay open through the elections.
clients: { deadline: 2s, watchersPerMember: 1, progressEvery: 500ms }

# The TTL outlasts each fault, so that no deposed leader considers a held lease expired (etcd issue 15247). Some of the
# abandoned leases are alive at each election, and the new leader must expire them.
leases: { count: 4, ttl: 30s, keepAliveEvery: 1s, via: every, abandon: 24 }
# The locks of the lost member's clients expire within the recovery time.
locks: { clients: 6, names: 2, ttl: 3s, hold: 200ms }
# Lists only. A compaction would cancel the watches of the member that is away.
kubernetes: { apiServers: 3, pageKeys: 80, listEvery: 250ms, compactEvery: 1h, keysPerLease: 100000 }
# New watches.
api: { clients: 6, ratePerSecond: 30, mix: { put: 1, watch: 1, watch-past: 1 } }

phases:
  - name: failover
    open: { ratePerSecond: 45 }
    duration: 91s
    mix: { get-linearizable: 1, get-serializable: 1, range: 1, put: 1, update: 1 }

faults:
  - { kill: { member: leader }, phase: failover, at: 6s, duration: 25s }
  - { partition: { isolate: leader }, phase: failover, at: 39s, duration: 25s }

# A quorum that waits for the lost member before each write would meet the deadline, and still be useless.
thresholds: [put.kill-leader.p50 < 1s]
