# etcd issue 15220: a requested progress notification overtakes pending events, so a client that trusts it misses them.
#
# In 3.4 before 3.4.31 and 3.5 before 3.5.13, the response carries the store's current revision without waiting for
# queued events. This plan therefore writes continuously while watchers keep requesting progress.
name: etcd-15220
description: Watchers request progress during writes; no event may arrive after a progress notification that covers it.
target: etcd
members: 3

keys:
  prefix: etcd-15220/
  count: 256
  valueBytes: 64

clients:
  connectionsPerMember: 2
  deadline: 2s
  watchersPerMember: 4
  progressEvery: 5ms

phases:
  - name: progress asked for
    closed: { concurrency: 60 }
    duration: 6s
    mix: { put: 9, delete: 1 }

checks: [watch]
