# A corruption check raises the CORRUPT alarm on a healthy cluster that has no key, and the cluster stops serving. We
# found no report.
#
# Cause, in 3.7.5: a hash must leave out the revisions that a compaction has yet to delete. `kvHasher.WriteKeyValue`
# (server/storage/mvcc/hash.go:72) does so only if `keep` is not empty, but that is empty whenever no key exists at the
# hashed revision. The hash then depends on how far each member's compaction has come. A later compaction of that
# revision caches yet another hash, so quick compactions raise the alarm too.
#
# To confirm: start one member with the plan's compaction flags, put a key 50 times, delete it, and compact the revision
# before the delete. While that runs, `etcdctl endpoint hashkv` returns a new hash each time, with the same revisions.
# If any other key exists, the hash stays the same.
#
# The delay makes the followers hash later than the leader.
name: etcd-empty-hash
description: The corruption check runs during slow compactions of a store that is often empty; it must raise no alarm.
target: etcd@3.7.5
flags: { corrupt-check-time: 200ms, compaction-batch-limit: 1, compaction-sleep-interval: 40ms }
keys: { count: 1 }
compactions: { every: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 6s, mix: { put: 1, delete: 3 } }
faults:
  - { latency: { between: members, delay: 20ms }, phase: steady }
checks: [converged, hashes]
