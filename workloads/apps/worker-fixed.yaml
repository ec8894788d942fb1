name: worker-fixed
description: The example application worker without its bug. Needs --trust.
apps:
  - name: worker
    command: [node, worker-fixed.mjs]
    count: 3
    keys: worker/
    leads: { from: '^leading with token (?<token>\d+)', until: ^stepped down, token: token }
phases: [{ name: steady, duration: 5s }]
faults:
  - { partition: { app: worker, isolate: holder }, phase: steady, at: 2s, until: lease-expired }
