name: node-election
description: An election with npm's etcd3, whose leader is cut off. Needs etcd3 and --trust.
# Run `npm install` in this folder first.
apps:
  - name: scheduler
    command: [node, election.mjs]
    files: [package.json]
    env: { BUG: "off" }
    count: 2
    ready: { line: ^campaigning }
    keys: election/
    leads: { from: ^leading, until: ^stepped down }
phases: [{ name: steady, duration: 5s }]
faults:
  - { partition: { app: scheduler, isolate: holder }, phase: steady, at: 2s, until: lease-expired }
