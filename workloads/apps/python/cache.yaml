name: python-cache
description: A cache with Python's etcd3gw, through a reset and a compaction. Needs etcd3gw and --trust.
# Run `pip install -r requirements.txt` first.
apps:
  - name: cache
    command: [python3, cache.py, "{endpoint}"]
    files: [requirements.txt]
    env: { BUG: "off" }
    count: 2
    ready: { line: { event: ^loaded$ } }
    view:
      prefix: config/
      snapshot: { event: ^loaded$ }
      put: { event: ^PUT$ }
      delete: { event: ^DELETE$ }
      writes: { key: "config/k{n}", value: "v{n}", deletes: true }
phases: [{ name: steady, duration: 12s }]
faults:
  - { reset-connections: { app: cache, member: n1 }, phase: steady, at: 2s, duration: 1s }
  - { compact-watch: { app: cache, member: n2 }, phase: steady, at: 6s, duration: 3s }
