name: stale
description: A follower loses the packets of its peers, while its clients read keys that the others write.
members: 3
keys: { count: 20 }
clients: { deadline: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 150 }, duration: 3s, mix: { get-linearizable: 2, put: 1 } }
faults:
  - { partition: { isolate: follower, as: blackhole }, phase: steady, at: 500ms, duration: 1s }
