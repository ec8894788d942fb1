name: kine-postgres
description: One kine for each of the plan's members, all on one PostgreSQL, as in a highly available k3s.
version: 0.17.8
profile: kubernetes
deviations: [no-key-version, revision-gaps, own-compaction]
# Each kine needs only the database, which has no replica.
availability:
  mayLose: { kine: all-but-one, database: 0 }
roles:
  - name: database
    # PostgreSQL refuses to run as root.
    user: daemon
    path: [/usr/lib/postgresql/*/bin]
    environment: { LC_ALL: C }
    prepare: [initdb, --pgdata, "{data}/pg", --username=kine, --auth=trust, --encoding=UTF8]
    command: [postgres, -D, "{data}/pg", -h, "{host}", -p, "{client.port}", -k, "", -c, max_connections=300]
    ready: [pg_isready, -h, "{host}", -p, "{client.port}", -U, kine, -d, postgres]
    # On SIGTERM, PostgreSQL waits for its clients to disconnect.
    stopSignal: SIGINT
  - name: kine
    command:
      - kine@{version}
      - --listen-address={client}
      - --metrics-bind-address={metrics}
      - --endpoint=postgres://kine@{link.database}/kine?sslmode=disable
    argumentsFor:
      tls: ["--server-cert-file={tls.cert}", "--server-key-file={tls.key}", --metrics-ignore-tls-config]
      mutualTls: ["--trusted-ca-file={tls.clientCa}"]
