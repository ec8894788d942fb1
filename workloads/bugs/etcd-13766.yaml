# etcd issue 13766: in 3.5.0 to 3.5.2, a crash under load makes a member skip an acknowledged entry or apply it twice.
#
# The member updates its consistent index before it has applied the entry. A backend commit in between, and a kill
# before the next one, are enough. Transactions leave a wider window than puts.
name: etcd-13766
description: A member is killed repeatedly under a transaction load; it must recover every acknowledged write exactly once.
target: etcd@3.5.0
members: 1
flags: { heartbeat-interval: 10, election-timeout: 100 }
keys: { count: 1000 }
phases:
  - { name: crashes, closed: { concurrency: 300 }, duration: 20s, mix: { update: 1 } }
faults:
  - { nemesis: { kinds: { kill: 1 }, faultDuration: 100ms, quietPeriod: 300ms }, phase: crashes }
checks: [linearizable, converged]
