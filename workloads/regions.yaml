# For choosing timeouts and the cluster size with `faultline run regions --vary`: an election timeout must outlast the
# stalls of a lossy link, and yet replace a dead leader soon.
name: regions
description: Three regions 40 ms apart. Their links lose packets for a while, and then the leader is killed.
topology: { sites: [east, west, central], rtt: 40ms, leader: east }
keys: { prefix: regions/, count: 256, preload: auto, valueBytes: 256 }
phases:
  - { name: warm-up, open: { ratePerSecond: 300 }, duration: 1s, mix: { get-linearizable: 3, put: 1 }, measured: false }
  - { name: steady, open: { ratePerSecond: 300 }, duration: 20s, mix: { get-linearizable: 3, put: 1 } }
faults:
  - { name: loss, packet-loss: { between: members, percent: 2 }, phase: steady, at: 4s, duration: 7s }
  - { name: crash, kill: { member: leader }, phase: steady, at: 13s, duration: 6s }
