# Every fault that needs an instrumented Go etcd. `.ci/nightly` runs it on each minor release, where it must pass.
name: instrumented
flags: { strict-reconfig-check: false }
env: { FAULTLINE_WAL_SEGMENT_BYTES: 32768 }
keys: { count: 16 }
leases: { count: 20, ttl: 4s, keepAliveEvery: 1s }

phases:
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 10s
    mix: { get-linearizable: 1, put: 1 }
  - name: files
    open: { ratePerSecond: 200 }
    duration: 16s
    mix: { get-linearizable: 1, put: 1 }

faults:
  - { delay-locks: { sleep: 5ms }, phase: steady, duration: 3s }
  # On a leader of 3.4, a jump would keep leases from expiring (bugs/etcd-12292).
  - { clock: { member: follower, jump: 1h }, phase: steady, at: 1s, duration: 2s }
  - { kill-at-lock: { member: follower, visit: 2 }, phase: steady, at: 3s, duration: 2s }
  - { pause-at-lock: { member: follower }, phase: steady, at: 9s, duration: 800ms }
  - { clock: { member: all, rate: 3 }, phase: steady, at: 6s, duration: 3s }
  - { kill-at-lock: { member: leader, site: "after rename wal.(*WAL).cut" }, phase: files, duration: 3s }
  - { kill-at-lock: { member: follower, site: before fallocate, restart: true }, phase: files, at: 5s, duration: 2s }
  - { kill-at-lock: { member: spare, site: before rename }, phase: files, at: 9s, duration: 6s }
  - { grow: { by: 1 }, phase: files, at: 9100ms, duration: 6s }
