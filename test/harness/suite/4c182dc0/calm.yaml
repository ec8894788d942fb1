name: calm
members: 1
keys: { count: 8 }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 2s, mix: { put: 1 } }
