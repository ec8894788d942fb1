# Measures faultline's own memory at the largest size that Kubernetes supports. It needs about 1.3 cores.
name: large-kubernetes
description: Three API servers list and watch 150,000 pods for an hour.
keys: { prefix: /registry/pods/, count: 150000, valueBytes: 256, preload: true }
# Each API server also lists all keys in one response, which takes seconds on a small host.
clients: { deadline: 10s }
kubernetes: { apiServers: 3, pageKeys: 500, listEvery: 30s, compactEvery: 30s, keysPerLease: 500 }
epochs: {}
phases:
  - { name: steady, open: { ratePerSecond: 200 }, duration: 1h, mix: { get-linearizable: 2, update: 7, remove: 1 } }
