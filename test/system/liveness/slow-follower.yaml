# One follower's round trip exceeds the deadline, but the other two members are a quorum without a delay.
name: slow-follower
# An election would excuse the errors, so the hole that the delay's start leaves in the heartbeats must not cause one.
flags: { election-timeout: 3000 }
clients: { deadline: 650ms }
phases:
  - { name: steady, open: { ratePerSecond: 30 }, duration: 9s, mix: { put: 1 } }
faults:
  - { latency: { between: members, member: follower, delay: 350ms }, at: 1s, duration: 7s }
