# Like held-faults.yaml, for the faults that expire the logins of the load.
name: held-logins
clients: { deadline: 2s, users: 1 }
checks: [converged]

phases:
  - name: steady
    open: { ratePerSecond: 12 }
    # The faults take 56 s, and their injection and healing some more.
    duration: 64s
    mix: { put: 2, get-linearizable: 1 }

x-held: &held { phase: steady, at: 4s, duration: 24s }
faults:
  - { name: roles, admin: { requests: [auth], every: 200ms }, <<: *held }
  - { name: users, change-users: { every: 50ms }, <<: *held, after: roles }
