# Every key and value that has since been renamed, as release 2d1094b spelled it. Never update this file.
name: released
members: 5
seed: 1
clients: { watchAgainEvery: 1s }
leases: { count: 1, ttl: 3s, keepAliveEvery: 1s, through: every }
phases:
  - { name: p, open: { ratePerSecond: 1 }, duration: 1s, ask: leader, mix: { put: 1 } }
  - { name: q, open: { ratePerSecond: 1 }, duration: 1s, ask: { put: follower }, mix: { put: 1 } }
faults:
  - { partition: { isolate: leader, as: silence, way: in }, phase: p }
  - { bridge: { as: refusal }, phase: p }
  - { ring: { as: break }, phase: p }
  - { cut-clients: { member: leader }, phase: p }
  - { cut-clients: { member: leader, as: refusal }, phase: p }
  - { latency: { between: members, of: follower, way: out, delay: 5ms }, phase: p }
  - { disk: { is: forgetful, member: all }, phase: p }
  - { defragment: { together: 2 }, phase: p }
  - { upgrade: { to: ts, back: true }, phase: p }
  - { nemesis: { each: 2s, rest: 3s }, phase: p }
thresholds: [put.q.longest < 1s, put.q.unanswered < 1%]
