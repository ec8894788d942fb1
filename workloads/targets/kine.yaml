name: kine
description: kine on SQLite with its default settings, as in a single k3s server.
version: 0.17.8
profile: kubernetes
deviations: [no-key-version, own-compaction]
availability:
  mayLose: { kine: 0 }
roles:
  - name: kine
    count: 1
    command:
      - kine@{version}
      - --listen-address={client}
      - --metrics-bind-address={metrics}
      # The parameters are kine's defaults, which it drops when it is given a path.
      - --endpoint=sqlite://{data}/state.db?_journal_mode=WAL&_busy_timeout=30000&_synchronous=NORMAL&_txlock=immediate&_stmt_cache_size=20&cache=shared
    argumentsFor:
      tls: ["--server-cert-file={tls.cert}", "--server-key-file={tls.key}", --metrics-ignore-tls-config]
      mutualTls: ["--trusted-ca-file={tls.clientCa}"]
