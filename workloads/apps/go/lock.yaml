name: go-lock
description: Two short locks with etcd's Go client, through a partition and a pause. Needs Go and --trust.
apps:
  - name: billing
    prepare: [go, build, -o, "{data}/lock", ./lock]
    command: ["{data}/lock"]
    files: [go.mod, go.sum, lock]
    env: { BUG: "off" }
    count: 3
    ready: { line: ^started }
    keys: billing/
    leads: { from: '^locked (?<account>\w+)', until: '^unlocking (?<account>\w+)', lock: account }
phases:
  - { name: partition, duration: 10s }
  - { name: pause, duration: 10s }
faults:
  - { partition: { app: billing, isolate: holder }, phase: partition, at: 7s, until: lease-expired }
  - { pause: { app: billing, member: holder }, phase: pause, at: 5s, until: lease-expired }
