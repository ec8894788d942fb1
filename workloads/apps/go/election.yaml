name: go-election
description: An election with etcd's Go client, whose leader is cut off. Needs Go and --trust.
apps:
  - name: scheduler
    prepare: [go, build, -o, "{data}/election", ./election]
    command: ["{data}/election"]
    files: [go.mod, go.sum, election]
    env: { BUG: "off" }
    count: 3
    ready: { line: ^campaigning }
    keys: scheduler/
    leads: { from: '^leading with token (?<token>\d+)', until: ^stepped down, token: token }
phases: [{ name: steady, duration: 5s }]
faults:
  - { partition: { app: scheduler, isolate: holder }, phase: steady, at: 2s, until: lease-expired }
