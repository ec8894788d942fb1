# The leader hears no peer. With this election timeout, the floor applies after 7 s, and is missed after 14 s.
name: deaf-leader
flags: { heartbeat-interval: 50, election-timeout: 500 }
clients: { deadline: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 30 }, duration: 19s, mix: { put: 1 } }
faults:
  - { partition: { isolate: leader, direction: in }, at: 1s, duration: 18s }
