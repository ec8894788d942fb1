# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: stalled
keys: { count: 4 }
clients: { deadline: 500ms }
phases:
  - { name: steady, open: { ratePerSecond: 15 }, duration: 8s, mix: { put: 1, get-linearizable: 1 } }
thresholds: [ put.steady.max < 500ms, put.steady.errors < 1%, put.steady.p99 < 1s ]
checks: [ linearizable, watch, converged ]
seed: 797867
