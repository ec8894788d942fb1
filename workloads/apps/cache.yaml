name: cache
description: An example application whose cache misses changes after a compaction. Fails. Needs --trust.
apps:
  - name: cache
    command: [node, cache.mjs]
    count: 2
    view:
      prefix: orders/
      snapshot: { event: ^loaded$ }
      put: { event: ^put$ }
      delete: { event: ^delete$ }
      within: 10s
phases: [{ name: steady, duration: 7s }]
faults:
  - { compact-watch: { app: cache, member: random }, phase: steady, at: 2s, duration: 2s }
