# Like held-steps.yaml, for the faults that need the hooks of etcd-ts.
name: held-hooks
clients: { deadline: 2s, watchersPerMember: 0 }
checks: [converged]

phases:
  - name: steady
    open: { ratePerSecond: 12 }
    # The faults take 144 s, and their injection and healing some more.
    duration: 164s
    mix: { put: 2, get-linearizable: 1 }

x-held: &held { phase: steady, at: 4s, duration: 24s }
faults:
  - { name: fast, clock: { member: follower, rate: 2 }, <<: *held }
  - { name: slow, clock: { member: leader, rate: 0.05 }, <<: *held, after: fast, duration: 28s }
  - { name: sleeps, failpoint: { point: raftBeforeSave, member: follower, sleep: 3s }, <<: *held, after: slow }
  - { name: panics, failpoint: { point: raftBeforeSave, member: leader }, <<: *held, after: sleeps }
  - { name: forgets, disk: { is: lossy, member: all }, <<: *held, after: panics }
