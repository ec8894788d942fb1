# The load for the bugs of planted.ts.
name: planted
members: 1
flags: { heartbeat-interval: 10, election-timeout: 100 }
keys: { count: 5 }
clients: { watchersPerMember: 0 }
phases:
  - { name: steady, open: { ratePerSecond: 60 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }
checks: [linearizable]
