# Lease churn, as from services that are redeployed all day: 20 leases per second are revoked and replaced.
name: lease-churn
description: Holds 200 leases and replaces 20 of them per second, alongside a few reads and writes.
target: ts
members: 3

keys:
  prefix: lease-churn/
  count: 200
  valueBytes: 256

clients:
  connectionsPerMember: 1
  deadline: 2s

# Each lease is revoked by its holder after ten seconds. Go etcd commits its backend for each revocation, which takes
# two syncs, so on a disk with syncs of 10 ms it cannot revoke more than 50 leases per second.
leases: { count: 200, ttl: 10s, keepAliveEvery: 2s, replaceEvery: 10s }

phases:
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 15s
    mix: { get-linearizable: 50, put: 50 }

checks: [lease, linearizable, watch, converged]
