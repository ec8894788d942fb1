# Go etcd takes a change of its members only when those it has have been connected for 5 s: that is why the fault is so long.
name: growth
description: Three members become five and three again, while the leadership moves and a leader is killed; clients ask the new ones, too.
phases:
  - name: steady
    open: { ratePerSecond: 300, arrivals: poisson }
    duration: 30s
    mix: { get-linearizable: 4, get-serializable: 2, put: 3, update: 1 }
faults:
  - { grow: { by: 2 }, phase: steady, at: 2s, duration: 20s }
  - { kill: { member: leader }, phase: steady, at: 14s, duration: 2s }
  - { move-leader: { every: 1s }, phase: steady, at: 18s, duration: 4s }
