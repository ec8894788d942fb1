# A new leader reports that a lease has 9,223,372,036 s (292 years) left.
#
# A lease has no expiry until the new leader's lessor is promoted. The server reads the remaining time first, and only
# then checks for that state, so a promotion in between defeats the check. The plan makes it sleep there. Go etcd is
# allowed this deviation: the run passes, and lists `endless-ttl` as waived.
name: etcd-endless-ttl
description: TimeToLive requests meet leadership transfers; no lease may have more time left than it was granted.
target: etcd@3.7.5+instrumented
api: { clients: 3, ratePerSecond: 20, mix: { put: 1, lease: 1 } }
phases:
  - { name: steady, open: { ratePerSecond: 5 }, duration: 30s, mix: { put: 1 } }
faults:
  - { move-leader: { every: 100ms }, phase: steady }
  - { delay-locks: { sleep: 300ms, sites: ["lease.(*lessor).Promote:481", "lease.(*Lease).Demoted:100"] }, phase: steady }
