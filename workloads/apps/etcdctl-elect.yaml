name: etcdctl-elect
description: Go's etcdctl elect, unmodified, through a stop, a revocation, an outage and a partition. Needs --trust.
apps:
  - name: elect
    command: [etcdctl, elect, election, "{name}"]
    count: 3
    keys: election/
    # The winner prints its key. It has no line for stepping down, and exits instead.
    leads: { from: ^election/ }
phases: [{ name: steady, duration: 115s }]
# Its lease has a fixed TTL of 60 s, and a keepalive every 20 s.
faults:
  - { stop: { app: elect, member: holder }, phase: steady, at: 2s, duration: 2s }
  - { revoke-lease: { app: elect, member: holder }, phase: steady, at: 6s, duration: 2s }
  - { kill: { member: all }, phase: steady, at: 30s, duration: 2s }
  - { partition: { app: elect, isolate: holder }, phase: steady, at: 40s, duration: 70s }
