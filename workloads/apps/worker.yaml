name: worker
description: An example application that keeps leading after its lease has expired. Fails. Needs --trust.
apps:
  - name: worker
    command: [node, worker.mjs]
    count: 3
    keys: worker/
    leads: { from: '^leading with token (?<token>\d+)', until: ^stepped down, token: token }
phases: [{ name: steady, duration: 5s }]
faults:
  - { partition: { app: worker, isolate: holder }, phase: steady, at: 2s, until: lease-expired }
