# etcd issue 13676: a member that starts does not load the leases that have a negative id.
#
# Their keys never expire on that member, and it rejects the puts and revocations that the others apply.
name: etcd-13676
description: A follower restarts while keys have leases with negative ids; it must keep agreeing with the others.
target: etcd@3.5.0
api: { ratePerSecond: 60, mix: { lease: 2, range: 1 }, edgeValues: true }
phases:
  - { name: leased, open: { ratePerSecond: 10 }, duration: 15s, mix: { put: 1 } }
faults:
  - { kill: { member: follower }, phase: leased, at: 2s, duration: 100ms, every: 4s }
