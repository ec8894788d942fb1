# Like `upgrade`, but the first build has been in use. Most keys are not written again, so the final reads and hashes
# show what the new build has made of the old one's files.
name: upgrade-aged
description: A rolling upgrade of a store with over 100,000 revisions, snapshots, several WAL segments, compactions and leases.
# Before 3.6, Go etcd would take its first snapshot after 100,000 entries.
flags: { snapshot-count: 10000 }
# The aging writes about 150 MB, and a WAL segment has 64 MB.
keys: { prefix: upgrade/, count: 10000, valueBytes: { 100: 60, 2000: 39, 50000: 1 } }
clients: { connectionsPerMember: 2, deadline: 5s, watchersPerMember: 1 }
leases: { count: 32, ttl: 60s, keepAliveEvery: 2s, via: every }
phases:
  - name: aging
    closed: { concurrency: 128 }
    duration: 20s
    untilRequests: 115000
    mix: { put: 9, delete: 1 }
    measured: false
  # At this rate, a member that restarts needs no snapshot, which would replace the files that are being tested.
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 29s
    mix: { get-linearizable: 35, get-serializable: 30, put: 20, update: 10, delete: 3, remove: 2 }
  # The new build compacts and rewrites the old one's data, and then starts from the result.
  - name: compaction
    open: { ratePerSecond: 100 }
    duration: 7s
    mix: { get-linearizable: 2, get-serializable: 2, put: 1 }
  - name: defragmentation
    open: { ratePerSecond: 100 }
    duration: 2s
    mix: { get-linearizable: 2, get-serializable: 2, put: 1 }
  - name: restart
    open: { ratePerSecond: 100 }
    duration: 4s
    mix: { get-linearizable: 2, get-serializable: 2, put: 1 }
faults:
  - { name: old-compactions, compact: { every: 3s, keep: 20000 }, phase: aging }
  - { name: upgrade, upgrade: { to: ts }, phase: steady, at: 4s, duration: 24s }
  - { name: new-compaction, compact: { every: 2s, keep: 15000 }, phase: compaction }
  - { defragment: { every: 700ms }, phase: defragmentation }
  - { kill: { member: all }, phase: restart, at: 500ms, duration: 100ms }
