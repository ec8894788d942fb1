# An overnight run. `--duration` changes its length, and the faults keep their rhythm. Under 7 minutes no growth is
# measured, so the run is INCONCLUSIVE at best. The limits allow for the noise of 20 minutes: tighten them for a night.
name: soak
description: Modest load with compactions and recurring faults, for eight hours by default; checked as it runs, and fails on a leak.
keys: { prefix: soak/, count: 1000 }
# Go etcd before 3.6 keeps 100,000 entries in memory between snapshots, which looks like a leak for many minutes.
flags: { snapshot-count: 10000 }
compactions: { every: 15s }
epochs: {}
stopEarly: [violation, crash, liveness]
phases:
  # A cold store serves a fraction of its later rate, so a high `--rate` would begin with seconds of timeouts.
  - name: warm-up
    closed: { concurrency: 30 }
    duration: 10s
    mix: { get-linearizable: 5, get-serializable: 2, put: 2, update: 1 }
    measured: false
  - name: steady
    open: { ratePerSecond: 500, arrivals: poisson }
    duration: 8h
    mix: { get-linearizable: 5, get-serializable: 2, put: 2, update: 1 }
# Only n3 is ever restarted, because a restart would hide a leak on the others.
faults:
  - { partition: { isolate: leader }, phase: steady, at: 30s, duration: 5s, every: 5m }
  - { kill: { member: n3 }, phase: steady, at: 60s, duration: 5s, every: 5m }
  - { pause: { member: n2 }, phase: steady, at: 90s, duration: 3s, every: 5m }
thresholds:
  - member.run.memory-growth < 300MB/h
  # That slope adds up to 2.4 GB in a night. This fails a member that ends at over twice, and 500 MB above, its warm level.
  - member.run.memory-rise <= 100%
  - member.run.db-size-growth < 30MB/h
  - member.run.open-files-growth < 60/h
  - member.run.watchers-growth < 10/h
