# etcd pull request 13435: a store whose database has outgrown its quota refuses every transaction, even one that only
# reads or deletes. Kubernetes deletes with a transaction, so it cannot free any space.
name: etcd-13435
description: A full store must serve transactions that have no put.
target: etcd@3.5.6
members: 1
keys: { count: 5, valueBytes: 20000 }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 8s, mix: { put: 1, remove: 1 } }
faults:
  - { quota: { megabytes: 4 }, phase: steady, at: 500ms, duration: 7s }
