# Like held-faults.yaml, for the network faults that leave only the floor. Each lasts for over two recovery times.
name: held-links
clients: { deadline: 2s, watchersPerMember: 0 }
topology: { sites: [a, b, c], rtt: 2ms, leader: a }
checks: [converged]

phases:
  - name: steady
    open: { ratePerSecond: 12 }
    # The faults take 476 s, and their injection and healing some more.
    duration: 9m
    mix: { put: 2, get-linearizable: 1 }

x-held: &held { phase: steady, at: 4s, duration: 24s }
faults:
  # A member with this delay may answer no probe. For a site, the proxies verify the delay. The first one deposes it.
  - { name: delay-leader, latency: { between: members, member: { site: a }, delay: 2s }, <<: *held }
  - { name: delay-follower, latency: { between: members, member: { site: a }, delay: 2s }, <<: *held, after: delay-leader }
  - { name: delay-in, latency: { between: members, member: { site: a }, direction: in, delay: 2s }, <<: *held, after: delay-follower }
  - { name: deaf-leader, partition: { isolate: leader, direction: in }, <<: *held, after: delay-in }
  - { name: deaf-follower, partition: { isolate: follower, direction: in }, <<: *held, after: deaf-leader }
  - { name: mute-leader, partition: { isolate: leader, direction: out }, <<: *held, after: deaf-follower }
  - { name: mute-follower, partition: { isolate: follower, direction: out }, <<: *held, after: mute-leader }
  - { name: truncate-leader, partition: { isolate: leader, as: truncate }, <<: *held, after: mute-follower }
  - { name: truncate-follower, partition: { isolate: follower, as: truncate }, <<: *held, after: truncate-leader }
  - { name: flap-leader, partition: { isolate: leader, every: 700ms }, <<: *held, after: truncate-follower }
  - { name: flap-follower, partition: { isolate: follower, every: 700ms }, <<: *held, after: flap-leader }
  - { name: flutter, partition: { isolate: follower, as: reset, every: 50ms }, <<: *held, after: flap-follower }
  - { name: narrow-leader, latency: { between: members, member: leader, kilobytesPerSecond: 1 }, <<: *held, after: flutter }
  - { name: narrow-follower, latency: { between: members, member: follower, kilobytesPerSecond: 1 }, <<: *held, after: narrow-leader }
  - { name: lossy, packet-loss: { between: members, member: follower, percent: 40 }, <<: *held, after: narrow-follower }
  - { name: bridged, bridge: {}, <<: *held, after: lossy }
  - { name: truncated-bridge, bridge: { as: truncate }, <<: *held, after: bridged }
