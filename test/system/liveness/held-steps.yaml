# Like held-links.yaml, for the faults on members. Each step of a fault starts the recovery time again. Needs root.
name: held-steps
clients: { deadline: 2s, watchersPerMember: 0 }
checks: [converged]

phases:
  - name: steady
    open: { ratePerSecond: 12 }
    # The faults take 421 s, and their injection and healing some more.
    duration: 481s
    mix: { put: 2, get-linearizable: 1 }

x-held: &held { phase: steady, at: 4s, duration: 24s }
faults:
  - { name: handovers, move-leader: { every: 500ms }, <<: *held }
  - { name: users, change-users: { every: 100ms }, <<: *held, after: handovers }
  - { name: restarts, rolling-restart: {}, <<: *held, after: users, duration: 75s }
  - { name: grown, grow: { by: 1, learner: true }, <<: *held, after: restarts, duration: 35s }
  - { name: kill-in-grown, kill: { member: n1 }, <<: *held, after: restarts, at: 12s }
  - { name: shrunk, shrink: {}, <<: *held, after: grown, duration: 30s }
  - { name: replaced, replace-member: { member: leader }, <<: *held, after: shrunk, duration: 35s }
  - { name: behind, fall-behind: { member: leader }, <<: *held, after: replaced, duration: 35s }
  - { name: slow-disk, disk: { is: slow, member: follower, sync: 1s }, <<: *held, after: behind }
  - { name: changes, reconfigure: { steps: [add-learner, promote, remove-leader], stopFirst: true }, <<: *held, after: slow-disk, duration: 75s }
  - { name: damaged, corrupt: { member: leader, file: wal, damage: truncate }, <<: *held, after: changes }
