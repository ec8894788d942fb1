# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: old
keys: { count: 4 }
clients: { rewatchEvery: 5s }
leases: { count: 1, ttl: 20s, keepAliveEvery: 5s, via: every, abandon: false }
phases:
  - { name: rest, open: { ratePerSecond: 10 }, duration: 1s, mix: { put: 1 }, via: leader }
  - { name: way, open: { ratePerSecond: 3 }, duration: 24s, mix: { put: 1 }, via: { put: any } }
thresholds: [ put.rest.longest < 10s, put.rest.unanswered < 50%, put.rest.rate > 1/s ]
faults:
  - { partition: { isolate: follower, as: drop, direction: in }, phase: way, duration: 400ms }
  - { bridge: { as: reject }, phase: way, at: 1s, duration: 400ms }
  - { cut-link: { between: leader/follower, as: truncate }, phase: way, at: 2s, duration: 400ms }
  - { cut-clients: { member: follower }, phase: way, at: 3s, duration: 400ms }
  - { cut-clients: { member: follower, as: reject }, phase: way, at: 4s, duration: 400ms }
  - latency: { between: members, member: follower, direction: out, delay: 5ms }
    phase: way
    at: 5s
    duration: 1s
  - { disk: { is: lossy, member: follower }, phase: way, at: 7s, duration: 1s }
  - { defragment: { concurrency: 2 }, phase: way, at: 11s, duration: 1s }
  - nemesis: { kinds: { partition: 1 }, faultDuration: 300ms, quietPeriod: 2s }
    phase: way
    at: 13s
    duration: 1s
  - { upgrade: { to: ts, rollback: true }, phase: way, at: 15s }
seed: 1
