# etcd issue 21966: a member that has applied its own removal panics on a Status request before it has stopped.
#
# The `compact` fault supplies those requests: each round asks every member for its status, as a busy monitor would.
# The flag only saves the 5 s that etcd requires between two membership changes.
name: etcd-21966
description: Members that are removed while running must shut down cleanly, whatever requests they receive meanwhile.
target: etcd@3.7.3
members: 2
flags: { strict-reconfig-check: false }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 5s, mix: { put: 1 } }
faults:
  - { grow: { by: 3 }, phase: steady, duration: 500ms }
  - { compact: { every: 1ms }, phase: steady }
checks: [converged]
