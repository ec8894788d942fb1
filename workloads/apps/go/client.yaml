# Copy this plan anywhere, keep the applications that you need, and replace the fault. The settings under `env` are in
# docs/reference/go-client.md.
name: go-client
description: Requests, watches, sessions and an election with etcd's Go client, to adapt. Needs Go and --trust.
apps:
  - name: caller
    env: { CLIENT_MODE: requests, CLIENT_REQUEST: put, CLIENT_REQUEST_TIMEOUT: 5s }
    dir: "{shipped}/apps/go"
    prepare: [sh, -c, 'go build -o "$0" ./client && "$0" check', "{data}/client"]
    command: ["{data}/client"]
    files: [go.mod, go.sum, client]
    ready: { line: ^ready }

  - name: watcher
    env: { CLIENT_MODE: watch }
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

  # An instance that loses its session exits, which fails the run.
  - name: service
    env: { CLIENT_MODE: session, CLIENT_SESSION_TTL: 10s }
    count: 3
    dir: "{shipped}/apps/go"
    prepare: [sh, -c, 'go build -o "$0" ./client && "$0" check', "{data}/client"]
    command: ["{data}/client"]
    files: [go.mod, go.sum, client]
    ready: { line: ^ready }
    keys: session/

  - name: candidate
    env: { CLIENT_MODE: election, CLIENT_SESSION_TTL: 10s, CLIENT_ON_SESSION_LOSS: retry }
    count: 3
    dir: "{shipped}/apps/go"
    prepare: [sh, -c, 'go build -o "$0" ./client && "$0" check', "{data}/client"]
    command: ["{data}/client"]
    files: [go.mod, go.sum, client]
    ready: { line: ^ready }
    keys: election/
    leads: { from: '^leading with token (?<token>\d+)', until: ^stepped down, token: token }
phases: [{ name: steady, duration: 20s }]
faults:
  - { kill: { member: leader }, phase: steady, at: 3s, duration: 12s }
