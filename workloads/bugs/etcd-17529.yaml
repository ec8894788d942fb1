# etcd issue 17529: a watch whose reader is slow goes on behind what was compacted, and says nothing of the events between.
#
# It takes a watch that has to be told of a compaction just when the queue to its reader is full. The values are large, so that the queue
# gets room for one event at a time, which is taken at once. The writers need many connections, since theirs are as narrow as the watcher's.
name: etcd-17529
description: A watcher gets a twelfth of what is written, which is compacted all the time; it may be sent away, but must miss nothing unasked.
target: etcd
members: 1
keys: { count: 1, valueBytes: 300000 }
clients: { connectionsPerMember: 20 }
compactions: { every: 100ms }
phases:
  - { name: slow readers, open: { ratePerSecond: 40 }, duration: 8s, mix: { put: 1 } }
faults:
  - { latency: { between: clients, kilobytesPerSecond: 1000 }, phase: slow readers }
checks: [watch]
