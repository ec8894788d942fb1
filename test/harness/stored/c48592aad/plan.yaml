# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: lease-keys
keys: { count: 8, valueBytes: 16 }
clients: { deadline: 1s, plainWatcher: true }
leases: { count: 2, ttl: 5s, keepAliveEvery: 500ms, replaceEvery: 2s, attachKeys: true }
phases:
  - { name: steady, open: { ratePerSecond: 30 }, duration: 6s, mix: { get-linearizable: 1, get-serializable: 1, put: 1 } }
faults:
  - { name: cut, partition: { isolate: follower }, phase: steady, at: 2s, duration: 3s }
seed: 1
