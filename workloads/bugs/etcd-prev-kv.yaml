# A new watch's first event lacks the prev_kv that the watch requested. We found no report of this race.
#
# The server registers the watch with its store, and only then locks the stream to note that it wants prev_kv. The
# plan makes it sleep at that lock. Without the fault, the window is a few instructions long.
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
