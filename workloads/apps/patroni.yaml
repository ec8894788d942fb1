name: patroni
description: Patroni with PostgreSQL, unmodified, through a partition, a kill and a revocation. Needs --trust.
# patroni and PostgreSQL's programs must be on the PATH. PostgreSQL does not run as root.
apps:
  - name: patroni
    command: [patroni]
    count: 3
    user: daemon
    # A folder that this user may enter.
    dir: /
    # A fault during the bootstrap would leave no standby to promote.
    ready: { line: 'no action\. I am', within: 2m }
    keys: /service/test/leader
    # PostgreSQL's own lines say when it accepts writes. A standby is ready for "read-only connections".
    leads:
      from: database system is ready to accept connections
      until: received (fast|immediate) shutdown request
      within: 60s
    env:
      HOME: "{data}"
      PATRONI_CONFIGURATION: |
        scope: test
        name: "{name}"
        etcd3:
          hosts: "{hosts}"
        restapi:
          listen: 127.0.0.1:{port.api}
          connect_address: 127.0.0.1:{port.api}
        bootstrap:
          dcs:
            ttl: 20
            loop_wait: 2
            retry_timeout: 5
          initdb: [no-sync, auth: trust]
        postgresql:
          listen: 127.0.0.1:{port.postgres}
          connect_address: 127.0.0.1:{port.postgres}
          data_dir: "{data}/postgres"
          pgpass: "{data}/pgpass"
          remove_data_directory_on_diverged_timelines: true
          parameters:
            unix_socket_directories: ""
          authentication:
            superuser:
              username: postgres
            replication:
              username: postgres
phases: [{ name: steady, duration: 130s }]
faults:
  - { partition: { app: patroni, isolate: holder }, phase: steady, at: 25s, duration: 30s }
  - { kill: { app: patroni, member: holder }, phase: steady, at: 70s, duration: 28s }
  - { revoke-lease: { app: patroni, member: holder }, phase: steady, at: 112s, duration: 10s }
