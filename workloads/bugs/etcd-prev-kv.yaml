# A new watch's first event lacks the prev_kv that the watch requested. We found no report of this race.
#
# Cause, in 3.7.5: `recvLoop` (server/etcdserver/api/v3rpc/watch.go) registers the watch with the store in line 340, and
# only then locks the stream to set `prevKV[id]`. `sendLoop` builds the response for an event in between without it.
#
# To confirm: add a sleep before the lock in line 342, as the plan's fault does, and create watches with prev_kv on a key
# that is being overwritten. Their first events have a version above 1 and no prev_kv, although nothing is compacted.
# Without the sleep, the window is a few instructions long.
name: etcd-prev-kv
description: Watches with prev_kv are created during writes; every event that changes a key must have its previous value.
target: etcd@3.7.5+instrumented
members: 1
api: { clients: 6, ratePerSecond: 300, keys: 2, mix: { put: 4, prev-kv: 1, watch: 3 } }
phases:
  - { name: steady, open: { ratePerSecond: 1 }, duration: 5s, mix: { put: 1 } }
faults:
  - { delay-locks: { sleep: 20ms, sites: ["v3rpc.(*serverWatchStream).recvLoop:342"] }, phase: steady }
checks: [watch]
