# etcd pull request 15619: RoleGrantPermission accepts a range whose end comes before its start.
name: etcd-15619
description: A permission on an inverted range must be refused.
target: etcd@3.5.4
members: 1
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 2s, mix: { put: 1 } }
faults:
  - { admin: { requests: [auth, invalid], every: 20ms }, phase: steady }
