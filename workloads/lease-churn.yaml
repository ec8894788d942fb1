# Lease churn, as from services that are redeployed all day: 100 leases per second are revoked and replaced.
name: lease-churn
description: Holds 500 leases and replaces 100 of them per second, alongside a few reads and writes.
target: ts
members: 3

keys:
  prefix: lease-churn/
  count: 200
  valueBytes: 256

clients:
  connectionsPerMember: 1
  deadline: 2s

# Each lease is revoked by its holder after five seconds.
leases: { count: 500, ttl: 10s, keepAliveEvery: 2s, replaceEvery: 5s }

phases:
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 15s
    mix: { get-linearizable: 50, put: 50 }

checks: [lease, linearizable, watch, converged]
