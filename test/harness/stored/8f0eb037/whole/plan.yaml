# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: faults
target: etcd
keys: { count: 3 }
compactions: { every: 2s }
phases:
  - { name: steady, open: { ratePerSecond: 15 }, duration: 20s, mix: { put: 2, get-linearizable: 1 } }
thresholds: [ put.steady.errors < 50% ]
faults:
  - { partition: { isolate: leader }, phase: steady, at: 2s, duration: 6s }
  - { kill: { member: n3 }, phase: steady, at: 13s, duration: 2s }
seed: 1
