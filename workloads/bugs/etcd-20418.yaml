# etcd issue 20418: a leader that learns late of its successor serves stale linearizable reads.
#
# A member retries a slow ReadIndex request with the same id. The duplicate acknowledgement then also confirms newer
# reads, even though it was sent before the leadership changed. That needs no pause or partition.
name: etcd-20418
description: The leader's inbound traffic is delayed by 2 s during a leadership transfer; it must not serve stale reads.
target: etcd
flags: { election-timeout: 3000 }
phases:
  - { name: handover, open: { ratePerSecond: 300 }, duration: 10s, mix: { put: 1, get-linearizable: 2 } }
faults:
  - { latency: { between: members, member: leader, direction: in, delay: 2s }, phase: handover }
  - { move-leader: {}, phase: handover, at: 5s, duration: 3s }
checks: [linearizable]
