# etcd issue 14370: a single member answers writes while it still writes them to its log, before 3.4.21 and 3.5.5.
#
# Each value takes new blocks of the log, which count only once the sync is through. A loss of power needs root.
name: etcd-14370
description: A single member loses power again and again while it is written to; it must come back with every write that it acknowledged.
target: etcd@3.5.4
members: 1
flags: { heartbeat-interval: 10, election-timeout: 100 }
keys: { valueBytes: 4000 }
phases:
  - { name: outages, open: { ratePerSecond: 500 }, duration: 25s, mix: { put: 1 } }
faults:
  - { nemesis: { kinds: { power-loss: 1 }, each: 10ms, rest: 200ms }, phase: outages }
checks: [linearizable, converged]
