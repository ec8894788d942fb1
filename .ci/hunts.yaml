# The hunts of .ci/nightly, which fills in the words in capitals and selects the targets that are available.
name: hunts
budget: 24h
targets: [ts, etcd, etcd@NEWEST, "mutant:tiny-knobs"]
hunts:
  - budget: HUNT_BUDGET

# Bugs of Go etcd that hunts do not waive. Each has a plan in workloads/bugs/. `etcd` is Debian's 3.4.
# `empty-hash` still fails a hunt, which names it. An entry for it would accept every outage of all writes.
known:
  - { target: etcd, plan: hunt, check: linearizable, class: stale read, issue: 20418 }
  - { target: etcd, plan: hunt, check: linearizable, class: [lost write, wrong value], issue: 17780 }
  - { target: etcd, plan: hunt, check: converged, class: diverged members, issue: 17780 }
  - { target: etcd, plan: hunt, check: watch, rule: Resumable, class: missed event, issue: 17780 }
  - { target: etcd, plan: hunt, check: watch, rule: Reliable, issue: 17529 }
  - { target: etcd, plan: hunt, crash: failed to find database snapshot file, issue: 18055 or 20271 }
  - { target: etcd, plan: hunt, crash: "nil pointer dereference in bbolt.(*Tx).Bucket", issue: 18810 or auth-snapshot }
  - { target: etcd@NEWEST, plan: hunt, check: watch, rule: PrevKV, class: wrong prev_kv, issue: prev-kv }
  # A hunt cannot name this bug if the lost snapshot changed only leases, because the revision does not go back then.
  - { target: etcd@NEWEST, plan: hunt, check: converged, class: diverged lease list, issue: lost-snapshot }
  - { target: etcd@NEWEST, plan: hunt, crash: failed to open snapshot backend, issue: 18055 }
  - { target: etcd@NEWEST, plan: hunt, crash: "consistent_index isn't equal to snapshot index", issue: 20426 }
  - { target: etcd@NEWEST, plan: hunt, crash: "nil pointer dereference in bbolt.(*Tx).Bucket", issue: auth-snapshot }
