# Like links.yaml, with users and JSON Web Tokens, for the faults that send requests or start members. Needs root.
name: tls-operations
clientTls: mutual
flags: { bcrypt-cost: 4 }
keys: { count: 60 }
clients: { deadline: 3s, users: 1, tokens: jwt }
checks: [linearizable, converged, auth]
phases:
  - name: steady
    open: { ratePerSecond: 40 }
    # The faults take 3 minutes on Go etcd, which needs 7 s for each graceful stop.
    duration: 4m
    mix: { get-linearizable: 4, put: 8, connect: 1 }
x-brief: &brief { phase: steady, at: 2s, duration: 3s }
faults:
  - { name: admin, admin: { every: 200ms }, <<: *brief }
  - { name: users, change-users: { every: 1s }, <<: *brief, after: admin }
  - { name: compact, compact: { keep: 10 }, <<: *brief, after: users }
  - { name: defragment, defragment: {}, <<: *brief, after: compact }
  - { name: backups, save-snapshots: {}, <<: *brief, after: defragment }
  - { name: transfer, move-leader: {}, <<: *brief, after: backups }
  - { name: slow-disk, disk: { is: slow, member: follower }, <<: *brief, after: transfer }
  - { name: quota, quota: { megabytes: 8 }, <<: *brief, after: slow-disk, duration: 10s }
  - { name: grow, grow: { by: 1 }, <<: *brief, after: quota, duration: 8s }
  - { name: shrink, shrink: {}, <<: *brief, after: grow, at: 6s }
  - { name: replace, replace-member: { member: follower }, <<: *brief, after: shrink, at: 6s }
  - { name: restarts, rolling-restart: {}, <<: *brief, after: replace, duration: 6s }
  - { name: upgrade, upgrade: { to: ts }, <<: *brief, after: restarts, duration: 6s }
