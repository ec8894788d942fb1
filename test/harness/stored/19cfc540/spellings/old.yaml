# Every key, value and measure that has been renamed, in the spelling of release 0.1.0.
name: old
seed: 1
keys: { count: 4 }
clients: { watchAgainEvery: 5s, watchersPerMember: 1 }
leases: { count: 1, ttl: 20s, keepAliveEvery: 5s, through: every, abandon: false }
phases:
  - { name: rest, open: { ratePerSecond: 10 }, duration: 1s, ask: leader, mix: { put: 1 } }
  - { name: way, open: { ratePerSecond: 3 }, duration: 24s, ask: { put: any }, mix: { put: 1 } }
faults:
  - { partition: { isolate: follower, as: silence, way: in }, phase: way, at: 0s, duration: 400ms }
  - { bridge: { as: refusal }, phase: way, at: 1s, duration: 400ms }
  - { cut-link: { between: leader/follower, as: break }, phase: way, at: 2s, duration: 400ms }
  - { cut-clients: { member: follower }, phase: way, at: 3s, duration: 400ms }
  - { cut-clients: { member: follower, as: refusal }, phase: way, at: 4s, duration: 400ms }
  - { latency: { between: members, of: follower, way: out, delay: 5ms }, phase: way, at: 5s, duration: 1s }
  - { disk: { is: forgetful, member: follower }, phase: way, at: 7s, duration: 1s }
  - { defragment: { together: 2 }, phase: way, at: 11s, duration: 1s }
  - { nemesis: { kinds: { partition: 1 }, each: 300ms, rest: 2s }, phase: way, at: 13s, duration: 1s }
  - { upgrade: { to: ts, back: true }, phase: way, at: 15s, duration: 9s }
thresholds: [put.rest.longest < 10s, put.rest.unanswered < 50%, put.rest.rate > 1/s]
