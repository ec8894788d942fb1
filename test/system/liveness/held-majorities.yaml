# Like held-links.yaml, for the cuts whose majority depends on the size of the cluster and on the clients' members.
# It also runs with four members, through a follower, and with a load that only reads.
name: held-majorities
members: 5
clients: { deadline: 2s, watchersPerMember: 0 }
checks: [converged]

phases:
  - name: steady
    open: { ratePerSecond: 12 }
    # The faults take 168 s, and their injection and healing some more.
    duration: 180s
    mix: { put: 2, get-linearizable: 1 }

x-held: &held { phase: steady, at: 4s, duration: 24s }
faults:
  - { name: bridged, bridge: {}, <<: *held }
  - { name: ringed, ring: {}, <<: *held, after: bridged }
  - { name: deaf-minority, partition: { isolate: minority, direction: in }, <<: *held, after: ringed }
  - { name: deaf-leader, partition: { isolate: leader, direction: in }, <<: *held, after: deaf-minority }
  - { name: cut, cut-link: { between: n1/n2 }, <<: *held, after: deaf-leader, duration: 52s }
  - { name: kill-leader, kill: { member: leader }, <<: *held, after: deaf-leader, at: 5s }
  - { name: kill-n3, kill: { member: n3 }, <<: *held, after: kill-leader, at: 2s }
