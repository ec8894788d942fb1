# A failover beside a delay that is too short to explain a timeout. The quorum must serve from 7 s after the kill.
name: delayed-failover
flags: { heartbeat-interval: 50, election-timeout: 500 }
clients: { deadline: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 30 }, duration: 14s, mix: { put: 1 } }
faults:
  - { latency: { between: clients, delay: 1ms } }
  - { kill: { member: leader }, at: 1s, duration: 12s }
