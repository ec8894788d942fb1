name: calm
members: 1
keys: { count: 4 }
clients: { watchAgainEvery: 5s }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 1s, ask: leader, mix: { put: 1 } }
thresholds: [put.steady.longest < 10s]
