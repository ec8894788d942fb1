# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: spellings
keys: { count: 4 }
clients: { rewatchEvery: 5s }
phases:
  - { name: steady, open: { ratePerSecond: 10 }, duration: 3s, mix: { put: 1 }, via: leader }
thresholds: [ put.steady.max < 10s ]
faults:
  - { partition: { isolate: follower, as: drop, direction: in }, phase: steady, at: 1500ms, duration: 400ms }
seed: 1
