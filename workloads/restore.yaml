# Disaster recovery: does a backup work, what does it lose, and how long is the cluster down?
name: restore
description: Takes a backup under load, loses every member two seconds later, and restores the cluster.
keys: { prefix: restore/, count: 200 }
clients: { deadline: 2s, watchersPerMember: 1, users: 1 }
# A lease is compared only if its TTL outlasts the restore.
leases: { count: 8, ttl: 5m, keepAliveEvery: 1s }
phases:
  - name: disaster
    open: { ratePerSecond: 90 }
    duration: 10s
    mix: { get-linearizable: 2, get-serializable: 1, put: 3, update: 2, delete: 1 }
  # This phase begins only once every member is back, however long that takes.
  - name: restored
    open: { ratePerSecond: 90 }
    duration: 4s
    mix: { get-linearizable: 2, get-serializable: 1, put: 3, update: 2, delete: 1 }
faults:
  - { restore: { from: backup, age: 2s, bump: false }, phase: disaster, at: 3s, duration: 4s }
