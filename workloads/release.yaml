# The release gate: faultline suite release --target ts=DIR --against ts=LAST
name: release
description: Conformance, fault tests, a short soak and a hunt on a build, which must also upgrade from the last release (--against) and be no worse than it.
budget: 65m
targets: [ts]
# The entries of the suite `pull-request`. They run first, and no --budget leaves them out.
core: [simulation, conformance, operations, failover, durability, interruptions, short soak]
# The entries share out the settings of real clusters. One with users or a periodic corruption check must keep the
# default `snapshot-catchup-entries`, because Go etcd has bugs when it applies a snapshot with either.
fitSettings: true

# Only etcd-ts has a simulator. The budget allows five minutes for it, so that it displaces no other entry.
simulation: { seeds: 600 }
conformance: { gateway: true, differential: true, drawnSeed: true, duration: 1s }
upgrades: [{ plan: upgrade-aged, name: upgrade, set: { clients.users: 3 } }]
# `comparePrevious` doubles an entry's time, so it is off for plans that only repeat the faults and requests of others.
plans:
  - { plan: operations, comparePrevious: true }
  - plan: failover
    comparePrevious: true
    set:
      clientTls: mutual
      peerTls: true
      api.gateway: true
      flags.snapshot-count: 100
      flags.snapshot-catchup-entries: 100
  - { plan: durability, skipIfUnsupported: true, set: { phases.changes.untilFaultsEnd: true } }
  - plan: interruptions
    skipIfUnsupported: true
    # In containers, faultline cannot see when a defragmentation has begun.
    optionalSettings: [faults.1.defragment.interrupt]
    set:
      leases: { count: 8, ttl: 30s, keepAliveEvery: 1s, replaceEvery: 3s, attachKeys: true }
      # Each compaction then takes Go etcd several seconds, so a restarted member is still compacting at its snapshot.
      compactions: { every: 300ms }
      flags.compaction-batch-limit: 1
      clients.cancel: { percent: 10, within: 5ms }
  - plan: soak
    name: short soak
    duration: 45s
    set:
      thresholds: []
      stopEarly: []
      faults.0.at: 8s
      faults.1.at: 20s
      faults.2.at: 32s
      # The phase already has its final length, so that `duration` does not scale the times of the next fault.
      phases.steady.duration: 45s
      # By then the new leader has overwritten the end of the deposed leader's log, which must now be read back.
      faults.+: { name: kill-deposed, kill: { member: trigger }, after: partition-leader, at: 1s, duration: 500ms }
      leases: { count: 32, ttl: 15s, keepAliveEvery: 2s, via: every, replaceEvery: 5s, attachKeys: true }
      clients.watchersPerMember: 2
      clients.rewatchEvery: 200ms
      # Among thousands of new watches, one would meet the open bug of `bugs/etcd-prev-kv`.
      clients.watchPrevKv: false
      phases.steady.mix.connect: 0.2
      clients.cancel: { percent: 10, within: 5ms }
      clients.users: 2
      clients.tokens: jwt
      flags.snapshot-count: 1000
      flags.corrupt-check-time: 2s
      flags.feature-gates: InitialCorruptCheck=true

  - quickstart
  - plan: faults
    comparePrevious: true
    set: { flags.snapshot-count: 200, flags.snapshot-catchup-entries: 100, flags.backend-batch-interval: 1s }
  - { plan: partial-partition, comparePrevious: true, set: { clientTls: true, peerTls: true } }
  # With `members`, a target file that fixes another count skips the entry.
  - { plan: five-members, members: 5, comparePrevious: true, set: { flags.auto-compaction-retention: 10s } }
  # A rate of 300 stalls a runner with two slow cores, and the previous build's lists are then too slow for a baseline.
  - plan: kubernetes
    rate: 100
    comparePrevious: true
    set: { clientTls: mutual, flags.metrics: extensive }
  - { plan: api, set: { clients.users: 2, clients.tokens: jwt, api.permissions: fixed } }
  - plan: locks
    set:
      logLevel: debug
      flags.feature-gates: CompactHashCheck=true
      flags.compact-hash-check-time: 1s
      flags.compaction-batch-limit: 10
      v2: { clients: 3 }
      flags.enable-v2: true
  - plan: lease-churn
    set:
      clients.users: 2
      api: { clients: 3, ratePerSecond: 60, gateway: true }
      flags.feature-gates: LeaseCheckpoint=true
  - bugs/etcd-15247
  # Some builds, such as an image without `etcdutl`, have no program that restores a backup.
  - { plan: restore, skipIfUnsupported: true, set: { clientTls: mutual } }
  # The plan's own limits allow for the noise of 20 minutes. In half the time, the same noise is twice the slope.
  # Only memory gates, because it needs no /metrics. Steady growth of anything else is a warning.
  - plan: soak
    duration: 10m
    optional: true
    set:
      thresholds: [member.run.memory-growth < 600MB/h, member.run.memory-rise <= 100%]
      leases: { count: 32, ttl: 15s, keepAliveEvery: 2s, via: every, replaceEvery: 5s }
      clients.watchersPerMember: 2
      clients.rewatchEvery: 200ms
      clients.watchPrevKv: false
      phases.steady.mix.connect: 0.2
compare:
  # Beside the default limits, no class of the mix may be several times slower in its median or its tail.
  - plan: classes
    name: compare steady
    budget: 15m
    limits:
      - get-linearizable.steady.p50 3x
      - get-linearizable.steady.p98 3x
      - get-serializable.steady.p50 3x
      - get-serializable.steady.p98 3x
      - range.steady.p50 3x
      - range.steady.p98 3x
      - put.steady.p50 3x
      - put.steady.p98 3x
      - update.steady.p50 3x
      - update.steady.p98 3x
      - delete.steady.p50 3x
      - delete.steady.p98 3x
  # As an optional entry, it takes its time from the search, and starts only after the required entries.
  - { plan: costs, budget: 10m, skipWithoutAgainst: true, optional: true }
# The optional entries fit even if `compare steady` takes all of its time. A slow runner may then lose the hunt.
hunts:
  - { budget: 165s, optional: true }
# Shares the rest of the budget with `bugs`: about 7 minutes, and what the comparison does not need.
search:
  - { plan: faults, name: faults again }
# Old bugs come back. Add a plan only once it has passed on etcd-ts.
bugs: [
    etcd-11456, etcd-12292, etcd-13144, etcd-13172, etcd-13435, etcd-13676, etcd-13766, etcd-14322, etcd-14370,
    etcd-14571, etcd-14685, etcd-15220, etcd-15271, etcd-15619, etcd-17529, etcd-17780, etcd-18089,
    etcd-18667, etcd-18810, etcd-19179, etcd-19710, etcd-20051, etcd-20221, etcd-20271, etcd-20387, etcd-20418,
    etcd-20426, etcd-20693, etcd-20716, etcd-20874, etcd-21736, etcd-21873, etcd-21966, etcd-22264, etcd-22376,
    etcd-22376-members, etcd-auth-snapshot, etcd-empty-hash, etcd-late-commit, etcd-lost-snapshot, etcd-permissions,
    etcd-refused-url
  ]

# Each applies to the plans that can measure it. They are wide, so that only a broken store misses them.
thresholds:
  - request.run.degradation < 300ms
  - cluster.run.elections-without-fault < 4

# No release of Go etcd has fixed this bug, so it is reported but does not block the next. Any other store fails on it.
known:
  - { target: etcd@*, plan: bugs/etcd-15247, check: lease, class: premature expiry, issue: 15247 }
