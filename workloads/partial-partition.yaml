# The leader and one follower lose each other, while the third member reaches both. The leader must keep its majority
# through that bridge, and the follower without a leader must neither depose it nor stop serving serializable reads.
name: partial-partition
description: Reads, writes and watches while the leader cannot reach one follower for 22 s, and the third member reaches both.
keys: { prefix: partial-partition/, count: 100, preload: auto }
clients: { deadline: 2s, watchersPerMember: 1 }

phases:
  - name: steady
    open: { ratePerSecond: 120 }
    duration: 30s
    mix: { get-linearizable: 1, get-serializable: 1, put: 1, update: 1 }

# The fault outlasts two recovery times, so that the majority has to show that it commits.
faults:
  - { bridge: {}, phase: steady, at: 4s, duration: 22s }
