# A resumed leader does not yet know that it has been replaced, and could serve stale reads.
name: pauses
description: The leader is paused four times for longer than the election timeout; it must not serve stale reads when it resumes.
keys: { prefix: pauses/, count: 6 }
clients: { connectionsPerMember: 2, deadline: 1s, watchersPerMember: 1 }
phases:
  - name: steady
    open: { ratePerSecond: 300, arrivals: poisson }
    duration: 16s
    mix: { get-linearizable: 16, get-serializable: 1, put: 3 }
faults:
  - { pause: { member: leader }, phase: steady, at: 500ms, duration: 2500ms }
  - { pause: { member: leader }, phase: steady, at: 4500ms, duration: 2500ms }
  - { pause: { member: leader }, phase: steady, at: 8500ms, duration: 2500ms }
  - { pause: { member: leader }, phase: steady, at: 12500ms, duration: 2500ms }
checks: [linearizable, serializable, watch, converged]
