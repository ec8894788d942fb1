# The gate for each change: faultline suite pull-request --target ts=DIR [--against ts=LAST]
# For its time, see docs/guide/ci.md, "The pull-request suite".
# The suite `release` has the same entries, so change both files together.
name: pull-request
description: The entries of the release suite that catch most per second, as a gate for each change.
# The suite ends after its last entry. The spare budget is for retries, and for building a target.
budget: 20m
targets: [ts]
fitSettings: true

# Only etcd-ts has a simulator. The seeds are fixed, so that a commit always gets the same result.
simulation: { seeds: 200 }
conformance: { gateway: true, differential: true, duration: 1s }
plans:
  - operations
  - plan: failover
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
  # Too short to measure growth, but it reaches compactions, snapshots and a restart from them.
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
compare:
  # It is optional, so that a smaller --budget still has time for all other entries. Otherwise it always runs.
  - { plan: costs, budget: 10m, skipWithoutAgainst: true, optional: true }

# Each applies to the plans that can measure it. They are wide, so that only a broken store misses them.
thresholds:
  - request.run.degradation < 300ms
  - cluster.run.elections-without-fault < 4
