# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: bad
target: mutant:stale-cache
members: 1
keys: { count: 3 }
clients: { deadline: 10s }
compactions: { every: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 15 }, duration: 1m, mix: { put: 2, get-linearizable: 1, get-serializable: 3 } }
epochs: { every: 2s }
stopEarly: [ violation ]
seed: 1
