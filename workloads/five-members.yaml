# Three members of five are a quorum. With three members, "a majority" and "all but one" are the same number.
name: five-members
description: Reads, writes and watches on five members, of which a follower and the leader are down together for 24 s.
members: 5
keys: { prefix: five-members/, count: 100, preload: auto }
clients: { deadline: 2s, watchersPerMember: 1 }

phases:
  - name: steady
    open: { ratePerSecond: 100 }
    duration: 33s
    mix: { get-linearizable: 1, get-serializable: 1, put: 1, update: 1 }

# The remaining three must elect a leader, and serve for some time after the recovery time.
faults:
  - { kill: { member: follower }, phase: steady, at: 3s, duration: 26s }
  - { kill: { member: leader }, phase: steady, at: 4s, duration: 24s }
