# kine issue 676: on PostgreSQL, a list at revision R can lack a write below R. A watch from R + 1 never sends that write,
# so an API server's cache misses it for good.
#
# A write takes its revision from a sequence before it commits, and a list reports the highest committed revision.
# Control: --target kine, where SQLite commits one write at a time.
name: kine-676
description: API servers list during concurrent writes, without a fault; each list must have every write up to its revision.
target: kine-postgres
members: 3
keys: { prefix: /registry/pods/, count: 64 }
clients: { connectionsPerMember: 2, deadline: 5s }
kubernetes: { apiServers: 6, pageKeys: 64, listEvery: 50ms, compactEvery: 1m, keysPerLease: 500 }
phases:
  - { name: writes, closed: { concurrency: 12 }, duration: 4s, mix: { update: 1 } }
checks: [lists]
