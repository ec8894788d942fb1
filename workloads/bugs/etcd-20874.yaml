# etcd pull request 20874: with authentication, a follower forwards MemberPromote without the client's token. The leader
# rejects that, and the follower tries again until the request times out.
#
# The invalid requests include promotions, which every member must refuse in time.
name: etcd-20874
description: With authentication, a follower must respond to MemberPromote.
target: etcd@3.6.4
clients: { users: 1 }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 5s, mix: { put: 1 } }
faults:
  - { admin: { requests: [invalid], every: 20ms }, phase: steady }
