# The gate for each change: faultline suite pull-request --target ts=DIR [--against ts=LAST]
# The suite `release` begins with the same entries, so change both files together.
name: pull-request
description: The entries of the release suite that catch most per second; about six minutes.
# The suite ends with its last entry. The rest is for retries, and for building a target.
budget: 20m
targets: [ts]

conformance: { gateway: true, differential: true, duration: 1s }
plans:
  - operations
  - failover
  - { plan: durability, skipIfUnsupported: true }
  - { plan: interruptions, skipIfUnsupported: true }
  # Too short to measure growth, but it reaches compactions, snapshots and a restart from them.
  - plan: soak
    name: short soak
    duration: 45s
    set: { thresholds: [], flags.snapshot-count: 1000, faults.0.at: 8s, faults.1.at: 20s, faults.2.at: 32s }

# Each applies to the plans that can measure it. They are wide, so that only a broken store misses them.
thresholds:
  - request.run.degradation < 300ms
  - cluster.run.elections-without-fault < 4
