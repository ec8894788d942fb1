name: corruption
description: Damages the files of two of five members under load; each may refuse to start, but must not serve wrong data.
members: 5
keys: { prefix: corruption/, count: 300, valueBytes: 256 }
clients: { connectionsPerMember: 1, deadline: 1s }
phases:
  - name: steady
    open: { ratePerSecond: 300 }
    duration: 16s
    mix: { get-linearizable: 3, get-serializable: 3, put: 4 }
faults:
  - { corrupt: { member: leader, file: wal, damage: truncate }, name: wal, phase: steady, at: 3s, duration: 2s }
  - { corrupt: { member: follower, file: database, damage: bit-flip }, name: database, phase: steady, at: 10s, duration: 2s }
