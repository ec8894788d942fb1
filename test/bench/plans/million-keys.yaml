# Measures faultline's own memory with a million keys in epochs. The load touches all of them, which is the worst case.
name: million-keys
description: A million keys on one member, checked in epochs.
members: 1
flags: { unsafe-no-fsync: true }
keys: { prefix: /registry/pods/, count: 1000000, valueBytes: 64, preload: true, distribution: sequential }
compactions: { every: 5s }
epochs: { every: 10s }
phases:
  - { name: steady, closed: { concurrency: 128 }, duration: 100s, mix: { get-linearizable: 7, put: 3 } }
