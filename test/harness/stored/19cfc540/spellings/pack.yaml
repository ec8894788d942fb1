# Inconclusive: fault cut-link-leader-follower-break could not be verified
#
# What happened:
#   Fault cut-link-leader-follower-break: there was no traffic to block from n3 to n2, n2 to n3
#   The details are under x-evidence.
#
# Version:
#   etcd-ts, 3 members, processes, on linux x64; commit 19cfc54
#   faultline did not modify the build.
#
# How to reproduce it:
#   `faultline run FILE` runs the plan below. `--target` selects another build.

name: old
keys: { count: 4 }
clients: { rewatchEvery: 5s }
leases: { count: 1, ttl: 20s, keepAliveEvery: 5s, via: every, abandon: false }
phases:
  - { name: rest, open: { ratePerSecond: 10 }, duration: 1s, mix: { put: 1 }, via: leader }
  - { name: way, open: { ratePerSecond: 3 }, duration: 24s, mix: { put: 1 }, via: { put: any } }
thresholds: [ put.rest.longest < 10s, put.rest.unanswered < 50%, put.rest.rate > 1/s ]
faults:
  - { partition: { isolate: follower, as: drop, direction: in }, phase: way, duration: 400ms }
  - { bridge: { as: reject }, phase: way, at: 1s, duration: 400ms }
  - { cut-link: { between: leader/follower, as: truncate }, phase: way, at: 2s, duration: 400ms }
  - { cut-clients: { member: follower }, phase: way, at: 3s, duration: 400ms }
  - { cut-clients: { member: follower, as: reject }, phase: way, at: 4s, duration: 400ms }
  - latency: { between: members, member: follower, direction: out, delay: 5ms }
    phase: way
    at: 5s
    duration: 1s
  - { disk: { is: lossy, member: follower }, phase: way, at: 7s, duration: 1s }
  - { defragment: { concurrency: 2 }, phase: way, at: 11s, duration: 1s }
  - nemesis: { kinds: { partition: 1 }, faultDuration: 300ms, quietPeriod: 2s }
    phase: way
    at: 13s
    duration: 1s
  - { upgrade: { to: ts, rollback: true }, phase: way, at: 15s }
seed: 1

x-evidence:
  run: 20270105-171539-old-1
  startedAt: 2027-01-05T17:15:41.854Z
  system: etcd-ts, 3 members, processes
  faultline: 0.9.0
  headline: "Inconclusive: fault cut-link-leader-follower-break could not be verified"
  checks:
    linearizable:
      - "72 operations on 4 keys (1 write of unknown outcome) and 12 final reads: linearizable."
    watch:
      - "3 watchers, 216 events: in order, no duplicates, none missing."
    converged:
      - "72 acknowledged writes: none lost, and all members reached the same revision; they agree on membership, alarms, leases, users, roles."
    hashes:
      - Equal hashes on 3 members after 72 acknowledged writes.
    lease:
      - 1 lease granted, 15 keepalives acknowledged; 0 leases expired, none of them early.
  events:
    - 0.000 s  n1 started (pid 14565)
    - 0.000 s  n2 started (pid 14566)
    - 0.000 s  n3 started (pid 14567)
    - 0.031 s  n3 leads term 2
    - 0.338 s  phase "rest" begins
    - 1.347 s  phase "rest" ends
    - 1.368 s  phase "way" begins
    - "1.416 s  fault partition-follower-silence-in: follower n2 cut off from its peers, inbound only; clients still reach all members"
    - 1.979 s  fault partition-follower-silence-in healed
    - "2.382 s  fault bridge-refusal: cluster split into two halves, bridged only by n2 (reject); clients still reach all members"
    - 2.920 s  fault bridge-refusal healed
    - "3.395 s  fault cut-link-leader-follower-break: leader n3 cut off from follower n2 (truncate); clients still reach all members"
    - "3.492 s  fault partition-follower-silence-in: blocked 523 bytes, connections cut 8, write outage (live estimate) 2.06 s"
    - "3.493 s  fault bridge-refusal: connections cut 2, write outage (live estimate) 1.09 s"
    - "3.930 s  fault cut-link-leader-follower-break could not be verified: there was no traffic to block from n3 to n2, n2 to n3"
    - 4.010 s  fault cut-link-leader-follower-break healed
    - "4.028 s  fault cut-link-leader-follower-break: connections cut 0, write outage (live estimate) 405 ms"
    - "4.396 s  fault cut-clients-follower-silence: follower n1 cut off from its clients (drop); its peers still reach it"
    - 5.119 s  fault cut-clients-follower-silence healed
    - "5.387 s  fault cut-clients-follower-refusal: follower n2 cut off from its clients (reject); its peers still reach it"
    - 5.837 s  fault cut-clients-follower-refusal healed
    - "6.486 s  round-trip times before latency-members-follower-out: n1 6.25 ms"
    - "6.492 s  fault latency-members-follower-out: from follower n1 to its peers: 5 ms delay"
    - "6.723 s  fault cut-clients-follower-refusal: connections cut 4, write outage (live estimate) 1.33 s"
    - "6.724 s  fault cut-clients-follower-silence: connections cut 0, write outage (live estimate) 2.31 s"
    - "6.829 s  round-trip times during latency-members-follower-out: n1 12.2 ms"
    - 7.633 s  fault latency-members-follower-out healed
    - "7.695 s  round-trip times after latency-members-follower-out: n1 1.66 ms"
    - "7.782 s  fault latency-members-follower-out: write outage (live estimate) 426 ms"
    - "8.372 s  fault disk-forgetful-follower: the disk of follower n1 drops unsynced writes; the member is killed when the fault ends"
    - 9.445 s  n1 started (pid 14861)
    - 9.446 s  fault disk-forgetful-follower healed
    - "9.511 s  fault disk-forgetful-follower: unsynced data lost 0 bytes, write outage (live estimate) 420 ms"
    - "12.371 s  fault defragment: all members are defragmented concurrently every 1000 ms"
    - 13.560 s  fault defragment healed
    - "13.665 s  fault defragment: freed 123 KB, defragmentations 2, slowest defragmentation 160 ms, write outage (live estimate) 829 ms"
    - "14.369 s  fault nemesis: random faults, 300 ms each"
    - "14.378 s  fault nemesis-1-partition: majority n2, n3 each cut off from the others, inbound only; flapping every 300 ms; clients still reach all members"
    - 14.790 s  fault nemesis-1-partition healed
    - "15.336 s  fault nemesis-1-partition: blocked 552 bytes, connections cut 11, write outage (live estimate) 950 ms"
    - 15.374 s  fault nemesis healed
    - "16.371 s  fault upgrade-ts: members restarted one by one with ts, then rolled back: n3, n2, n1"
    - 16.409 s  n1 leads term 3
    - 16.466 s  n3 started (pid 15112)
    - 17.072 s  n3 now runs etcd-ts and reports version 3.7.1
    - 17.922 s  n2 started (pid 15137)
    - 18.251 s  n2 now runs etcd-ts and reports version 3.7.1
    - 19.428 s  n2 leads term 4
    - 19.498 s  n1 started (pid 15257)
    - 19.873 s  n1 now runs etcd-ts and reports version 3.7.1
    - 19.938 s  n3 started (pid 15266)
    - 20.279 s  n3 now runs etcd-ts and reports version 3.7.1
    - 21.396 s  n2 is in term 5 without a leader
    - 21.504 s  n1 leads term 5
    - 21.534 s  n2 started (pid 15287)
    - 22.095 s  n2 now runs etcd-ts and reports version 3.7.1
    - 22.932 s  n2 leads term 6
    - 22.978 s  n1 started (pid 15483)
    - 23.604 s  n1 now runs etcd-ts and reports version 3.7.1
    - 25.373 s  fault upgrade-ts healed
  operations: []
  logs: {}
