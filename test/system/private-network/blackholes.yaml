name: blackholes
description: The leader loses the packets of its peers for 30 s, and later a follower those of its clients.
members: 3
keys: { count: 64 }
clients: { deadline: 2s, watchersPerMember: 1 }
phases:
  - name: steady
    open: { ratePerSecond: 100 }
    # The load outlasts TCP's silence and the recovery time.
    duration: 80s
    mix: { get-linearizable: 4, get-serializable: 4, put: 2 }
  - name: clients
    open: { ratePerSecond: 100 }
    duration: 80s
    mix: { get-linearizable: 4, get-serializable: 4, put: 2 }
faults:
  - { partition: { isolate: leader, as: blackhole }, phase: steady, at: 3s, duration: 30s }
  - { cut-clients: { member: follower, as: blackhole }, phase: clients, at: 3s, duration: 30s }
