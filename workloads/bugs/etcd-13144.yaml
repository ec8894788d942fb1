# etcd issue 13144: /health of 3.5.0 makes a read without a user. With authentication that is denied, so every member
# reports that it is unhealthy, and a kubelet restarts it again and again.
name: etcd-13144
description: With authentication, /health must succeed on a member that serves reads.
target: etcd@3.5.0
clients: { users: 1 }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 1s, mix: { put: 1 } }
