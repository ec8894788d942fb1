name: go-cache
description: A cache with etcd's Go client, through a reset and a compaction. Needs Go and --trust.
apps:
  - name: cache
    prepare: [go, build, -o, "{data}/cache", ./cache]
    command: ["{data}/cache"]
    files: [go.mod, go.sum, cache]
    env: { BUG: "off" }
    count: 2
    ready: { line: { msg: ^loaded$ } }
    view:
      prefix: config/
      snapshot: { msg: ^loaded$ }
      put: { msg: ^PUT$ }
      delete: { msg: ^DELETE$ }
      writes: { key: "config/k{n}", value: "v{n}", deletes: true }
phases: [{ name: steady, duration: 12s }]
faults:
  - { reset-connections: { app: cache, member: n1 }, phase: steady, at: 2s, duration: 1s }
  - { compact-watch: { app: cache, member: n2 }, phase: steady, at: 5s, duration: 3s }
