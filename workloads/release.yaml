# The release gate: faultline suite release --target ts=DIR --against ts=LAST
name: release
description: Fault tests of a build, plus a rolling upgrade from the last release (--against) and a performance comparison with it.
budget: 45m
targets: [ts]

upgrades: [upgrade]
# Two plans run below their own rates, which saturate a runner with two slow cores.
plans:
  - { plan: quickstart, rate: 1200 }
  - faults
  - { plan: kubernetes, rate: 300 }
  - api
  - locks
  - lease-churn
  - bugs/etcd-15247
compare:
  - { plan: steady, budget: 15m }
# Uses the rest of the budget.
search:
  - { plan: faults, name: faults again }

# Each applies to the plans that can measure it. They are wide, so that only a broken store misses them.
thresholds:
  - request.run.degradation < 300ms
  - cluster.run.elections-without-fault < 4
