# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: lists
keys: { count: 40, valueBytes: 16, perRange: 4, preload: true }
clients: { deadline: 1s, watchersPerMember: 0 }
phases:
  - name: steady
    open: { ratePerSecond: 60 }
    duration: 7s
    mix: { get-linearizable: 2, get-serializable: 2, range: 2, range-serializable: 2, put: 2, delete: 1 }
thresholds: [ range-serializable@others.cut.staleness < 1s ]
faults:
  - { name: cut, partition: { isolate: follower }, phase: steady, at: 3s, duration: 3s }
seed: 1
