# etcd pull request 21873: the periodic corruption check reads the server's database handle without its lock, while a
# snapshot replaces it. The build with the race detector needs a C compiler. 3.7.5 still has the race.
name: etcd-21873
description: A follower with the periodic corruption check catches up from a snapshot; it must report no data race.
target: etcd@3.7.5+race
flags: { corrupt-check-time: 5ms }
phases:
  - { name: catch-up, open: { ratePerSecond: 30 }, duration: 6s, mix: { put: 1 } }
faults:
  - { partition: { isolate: follower, as: reject }, phase: catch-up, until: needs-snapshot }
checks: [converged]
