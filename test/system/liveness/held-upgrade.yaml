# Like held-steps.yaml, for an upgrade. Set `to` to the target.
name: held-upgrade
clients: { deadline: 2s, watchersPerMember: 0 }
checks: [converged]

phases:
  - name: steady
    open: { ratePerSecond: 12 }
    # The faults take 85 s, and their injection and healing some more.
    duration: 90s
    mix: { put: 2, get-linearizable: 1 }

x-held: &held { phase: steady, at: 4s, duration: 24s }
faults:
  - { name: upgraded, upgrade: { to: ts }, <<: *held, duration: 81s }
