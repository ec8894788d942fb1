# A frozen member keeps its connections open, so the client goes on sending every third request to it. A program that
# sends one request at a time, without a timeout, then stands still until the member thaws.
#
# This plan FAILS by its threshold. With pings, the client gives up the connection after about 12 s:
#   faultline fixed apps/go/frozen-follower --trust --check caller.run.call-outage \
#     --new-set apps.caller.env.CLIENT_KEEPALIVE_TIME=10s
name: go-frozen-follower
description: Fails, because etcd's Go client without pings waits for a frozen follower. Needs Go and --trust.
apps:
  - name: caller
    env:
      CLIENT_MODE: requests
      CLIENT_CONCURRENCY: "1"
      CLIENT_REQUEST_TIMEOUT: "off"
      CLIENT_KEEPALIVE_TIME: "off"
      CLIENT_KEEPALIVE_TIMEOUT: 2s
    dir: "{shipped}/apps/go"
    prepare: [sh, -c, 'go build -o "$0" ./client && "$0" check', "{data}/client"]
    command: ["{data}/client"]
    files: [go.mod, go.sum, client]
    ready: { line: ^ready }
phases: [{ name: steady, duration: 42s }]
faults:
  - { pause: { member: follower }, phase: steady, at: 2s, duration: 36s }
thresholds:
  - caller.run.call-outage < 20s
