# What those who work on a store want to know each morning: is it as fast as yesterday, beside two releases of Go etcd, and does it still keep
# its promises when members die, freeze and lose each other?
name: nightly
description: Speed, watches, leases and faults on this package's server and two releases of Go etcd, in half an hour.
budget: 30m
targets: [ts, etcd, etcd@3.7.3]
# The same build every night, before the others and after them: does the machine still take for it what it took?
reference: etcd@3.7.3

# Each once on each target, and compared from night to night.
plans:
  - plan: reads
    duration: 30s
    figures:
      - get-serializable.serializable-capacity.throughput
      - get-linearizable.linearizable-capacity.throughput
      - get-serializable.steady.p99
      - get-linearizable.steady.p99
  - plan: watch-fan-out
    figures: [watch.steady.p99]
  - plan: lease-churn
    figures: [put.steady.p99]
  # The leader is cut off from its peers.
  - plan: quickstart
    figures: [put.run.outage, get-linearizable.run.outage]
    thresholds: [put.run.outage < 15s]
  - plan: kubernetes
    figures: [update.steady.p99, update.run.outage]
  # The leader freezes for longer than its leases live.
  - bugs/etcd-15247

# Again and again with fresh seeds, for as long as there is time.
search: [faults]

figures: [request.steady.cpu]

# A confirmed regression in any of these metrics fails the suite until it is fixed, or listed here as the report suggests.
regressions: fail
accepted: []

# Of Go etcd, by the numbers of its issues.
known:
  - { target: etcd, plan: kubernetes, check: watch, rule: Bookmarkable, issue: 15220 }
  - { target: etcd, plan: bugs/etcd-15247, check: lease, issue: 15247 }
  - { target: etcd@3.7.3, plan: bugs/etcd-15247, check: lease, issue: 15247 }

keep: { nights: 30, failedOfAKind: 3, total: 10GB }
