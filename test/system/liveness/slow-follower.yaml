# One follower's round trip exceeds the deadline, but the other two members are a quorum without a delay.
name: slow-follower
clients: { deadline: 650ms }
phases:
  - { name: steady, open: { ratePerSecond: 30 }, duration: 9s, mix: { put: 1 } }
faults:
  - { latency: { between: members, member: follower, delay: 350ms }, at: 1s, duration: 7s }
