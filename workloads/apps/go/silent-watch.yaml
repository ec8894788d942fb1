# A member that is cut off from the others still answers pings, so a watch on it stays open and gets no events. Each
# instance starts its watch on a member of its own, so one of them is always on the isolated follower. With more
# members, raise `count` too.
#
# This plan FAILS by its threshold. With require-leader, that member ends the watch within a few seconds, and it
# resumes on another one:
#   faultline fixed apps/go/silent-watch --trust --check watcher.run.view-lag \
#     --new-set apps.watcher.env.CLIENT_REQUIRE_LEADER=on
name: go-silent-watch
description: Fails, because a watch of etcd's Go client stays silent on an isolated member. Needs Go and --trust.
apps:
  - name: watcher
    env: { CLIENT_MODE: watch, CLIENT_START_ON: own, CLIENT_REQUIRE_LEADER: "off" }
    count: 3
    dir: "{shipped}/apps/go"
    prepare: [sh, -c, 'go build -o "$0" ./client && "$0" check', "{data}/client"]
    command: ["{data}/client"]
    files: [go.mod, go.sum, client]
    ready: { line: ^ready }
    view:
      prefix: watch/
      snapshot: ^listing
      put: '^put (?<key>\S+) (?<value>.*)'
      delete: '^delete (?<key>\S+)'
      writes: { key: "watch/k{n}" }
phases: [{ name: steady, duration: 30s }]
faults:
  - { partition: { isolate: follower }, phase: steady, at: 2s, duration: 24s }
thresholds:
  - watcher.run.view-lag < 12s
