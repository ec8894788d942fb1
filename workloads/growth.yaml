# The fault is long because Go etcd accepts a membership change only after all members have been connected for 5 s.
name: growth
description: The cluster grows from three members to five and back, with leadership transfers and a killed leader; new members get requests too.
phases:
  - name: steady
    open: { ratePerSecond: 300, arrivals: poisson }
    duration: 30s
    mix: { get-linearizable: 4, get-serializable: 2, put: 3, update: 1 }
faults:
  - { grow: { by: 2 }, phase: steady, at: 2s, duration: 20s }
  - { kill: { member: leader }, phase: steady, at: 14s, duration: 2s }
  - { move-leader: { every: 1s }, phase: steady, at: 18s, duration: 4s }
