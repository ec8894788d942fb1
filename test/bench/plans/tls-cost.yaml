# What TLS costs on open connections: run this with `--vary clientTls=false,mutual`. Each phase has one kind of
# request, so that its CPU per request is that kind's. In `watches`, that is a put and the delivery of its events.
name: tls-cost
members: 3
keys: { prefix: tls-cost/, count: 1000, preload: auto, valueBytes: 256 }
clients: { connectionsPerMember: 2, deadline: 2s, watchersPerMember: 10 }

phases:
  - name: warm-up
    closed: { concurrency: 12 }
    duration: 8s
    mix: { get-linearizable: 2, get-serializable: 2, put: 1 }
    measured: false
  - { name: serializable, open: { ratePerSecond: 1500 }, duration: 4s, mix: { get-serializable: 1 } }
  - { name: linearizable, open: { ratePerSecond: 1500 }, duration: 4s, mix: { get-linearizable: 1 } }
  - { name: watches, open: { ratePerSecond: 150 }, duration: 4s, mix: { put: 1 } }
