# Every workload that can go on after a restore, with users. .ci/nightly varies the fault's settings.
name: restore-workloads
flags: { bcrypt-cost: 4 }
keys: { count: 20, preload: true }
clients: { deadline: 5s, connectionsPerMember: 1, watchersPerMember: 1, users: 1 }
api: { clients: 3, ratePerSecond: 40 }
leases: { count: 4, ttl: 5s, keepAliveEvery: 1s, replaceEvery: 3s }
kubernetes: { apiServers: 1, pageKeys: 10, listEvery: 1s, compactEvery: 3s, keysPerLease: 5 }
phases:
  - name: disaster
    open: { ratePerSecond: 30 }
    duration: 9s
    mix: &mix { get-linearizable: 1, get-serializable: 1, put: 2, update: 2, delete: 1, range: 1 }
  - { name: restored, open: { ratePerSecond: 30 }, duration: 6s, mix: *mix }
faults:
  - { restore: { from: backup }, phase: disaster, at: 4s, duration: 2s }
