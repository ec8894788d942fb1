name: node-registration
description: Service registration with npm's etcd3, through lost leases. Needs etcd3, etcdctl and --trust.
# Run `npm install` in this folder first.
apps:
  - name: service
    command: [node, registration.mjs]
    files: [package.json]
    env: { BUG: "off", PORT: "{port.http}" }
    count: 3
    ready: { line: ^registered }
    keys: services/
    verify:
      command: [sh, -c, "etcdctl get services/{name} | grep -x 127.0.0.1:{port.http}"]
      each: true
      within: 30s
phases: [{ name: steady, duration: 6s }]
faults:
  - { revoke-lease: { app: service, member: n2 }, phase: steady, at: 1s, duration: 1s }
  - { partition: { app: service, isolate: n3 }, phase: steady, at: 3s, until: lease-expired }
