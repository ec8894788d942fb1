# Five holes in etcd's authorization, each with a class of its own in the check `auth`. 3.5.4 has them all.
#
# Nested transactions are not checked, nor are prev_kv and the lease of a put in a transaction. An open-ended watch
# needs only its first key, anyone may list a lease's keys, and several calls need no login.
name: etcd-permissions
description: A restricted user and a client without a login send requests that they have no right to; each must be denied.
target: etcd@3.5.4
clients: { users: 1 }
api: { clients: 1, ratePerSecond: 5, mix: { put: 1 }, permissions: fixed }
phases:
  - { name: probed, open: { ratePerSecond: 10 }, duration: 20s, mix: { put: 1 } }
checks: [auth]
