name: durability
description: Members restart after each change of members, alarms, leases, compaction, users and roles, and must still have it.
# Otherwise each membership change waits for 5 s after a restart, and the logins after one take most of the time.
flags: { strict-reconfig-check: false, bcrypt-cost: 4 }
keys: { prefix: durability/, count: 32 }
# Go etcd takes up to 7 s to shut down while clients are watching.
clients: { users: 1, watchersPerMember: 0 }
phases:
  - name: before
    open: { ratePerSecond: 50 }
    duration: 1s
    mix: { get-linearizable: 2, get-serializable: 2, put: 3, delete: 1 }
  - name: changes
    open: { ratePerSecond: 30 }
    duration: 15s
    mix: { get-linearizable: 2, get-serializable: 2, put: 3, delete: 1 }
faults:
  - { change-and-restart: {}, phase: changes }
