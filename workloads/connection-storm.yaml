# A reconnect storm, as after the restart of a load balancer: each `connect` opens a connection, reads once and
# closes it. The phases before and after show the effect on the other clients.
name: connection-storm
description: Hundreds of new connections per second, while other clients keep reading and writing.
target: ts
members: 3

keys:
  prefix: connection-storm/
  count: 500
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 5s

phases:
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 1s
    untilSteady: 4s
    mix: { put: 1, get-linearizable: 1, connect: 1 }
    measured: false
  - name: calm
    open: { ratePerSecond: 400 }
    duration: 6s
    mix: { get-linearizable: 80, put: 20 }
  - name: storm
    open: { ratePerSecond: 600 }
    duration: 10s
    mix: { get-linearizable: 40, put: 10, connect: 50 }
  - name: afterwards
    open: { ratePerSecond: 400 }
    duration: 6s
    mix: { get-linearizable: 80, put: 20 }

checks: [linearizable, watch, converged]
