name: traefik-api
description: Traefik, unmodified and seen through its HTTP API, follows its configuration. Needs --trust.
# traefik, curl and jq must be on the PATH. Traefik would read a plan named traefik.yaml as its own configuration.
apps:
  - name: traefik
    command:
      - traefik
      - --providers.etcd.endpoints={hosts}
      - --providers.providersThrottleDuration=200ms
      - --entryPoints.traefik.address=127.0.0.1:{port.api}
      - --api.insecure
      - --global.checkNewVersion=false
    count: 2
    ready: { command: [curl, -fsS, "http://127.0.0.1:{port.api}/api/version"] }
    # Prints each middleware that Traefik has loaded as the key and value that define it.
    probe:
      command:
        - bash
        - -c
        - |
          set -o pipefail
          curl -fsS http://127.0.0.1:{port.api}/api/rawdata | jq -r '
            .middlewares | to_entries[] | select(.key | endswith("@etcd"))
            | "traefik/http/middlewares/\(.key | rtrimstr("@etcd"))/addPrefix/prefix \(.value.addPrefix.prefix)"'
    view:
      prefix: traefik/
      put: '^(?<key>\S+) (?<value>\S+)$'
      writes: { key: "traefik/http/middlewares/m{n}/addPrefix/prefix", value: "/v{n}", every: 500ms, deletes: true }
phases: [{ name: steady, duration: 25s }]
faults:
  - { reset-connections: { app: traefik, member: n1 }, phase: steady, at: 5s, duration: 1s }
  - { compact-watch: { app: traefik, member: n2 }, phase: steady, at: 8s, duration: 3s }
  - { kill: { member: all }, phase: steady, at: 16s, duration: 2s }
