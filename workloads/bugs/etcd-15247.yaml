# etcd issues 15247 and 12528: a leader that was paused for longer than the lease TTL, and was replaced meanwhile,
# considers the leases expired when it resumes and revokes them, although their holders kept them alive.
#
# Reproduces almost always on 3.4 before 3.4.31, and on about every second pause on 3.7.3. Newer leaders confirm their
# leadership first, but skip that if Raft has just ticked; after a pause, the tick and the expiry scan are due at once.
# This plan therefore pauses the leader several times and holds many leases.
name: etcd-15247
description: The leader is paused for longer than the lease TTL; leases that are kept alive through the other members must survive.
target: etcd
members: 3
logLevel: debug               # 3.7 then logs which member proposed each revocation, and when it skips the leadership check

keys:
  prefix: etcd-15247/
  count: 64
  valueBytes: 64

clients:
  connectionsPerMember: 1
  deadline: 1s                # also bounds how long a keepalive that waits for a paused leader blocks its stream
  watchersPerMember: 0

# Each lease is kept alive through each member, so that no single pause interrupts its keepalives. None is abandoned,
# so that the members' counters of expired leases show who revoked the lost ones.
leases: { count: 64, ttl: 3s, keepAliveEvery: 400ms, via: every, abandon: false }

phases:
  - name: leases held
    open: { ratePerSecond: 20 }
    duration: 43s
    mix: { put: 1, get-linearizable: 1 }

# Five pauses of 5 s: longer than the TTL, and long enough for the others to elect a leader and renew. A resumed
# leader's first proposals may be delayed by 7 s, so pauses 8 s apart attribute each lost lease to one pause.
faults:
  - { pause: { member: leader }, phase: leases held, at: 1s, duration: 5s }
  - { pause: { member: leader }, phase: leases held, at: 9s, duration: 5s }
  - { pause: { member: leader }, phase: leases held, at: 17s, duration: 5s }
  - { pause: { member: leader }, phase: leases held, at: 25s, duration: 5s }
  - { pause: { member: leader }, phase: leases held, at: 33s, duration: 5s }

checks: [lease]
