# Many waiting Campaign or Lock calls that are cancelled at once block all later ones on that member, until it restarts.
#
# The member serves these calls with a client of its own, whose watches share one stream made of Go channels. That
# client sends each cancellation from the loop that also takes the responses. Once the server's buffer of 128 responses
# is full, each side waits for the other.
name: etcd-20716
description: The connection of 500 waiting candidates breaks; later candidates must still be elected.
target: etcd@3.7.5
members: 1
campaigns: { clients: 500, ttl: 3s, hold: 100ms }
phases:
  - { name: steady, open: { ratePerSecond: 10 }, duration: 25s, mix: { put: 1 } }
faults:
  - { cut-clients: { member: n1, as: reject }, phase: steady, at: 3s, duration: 200ms }
