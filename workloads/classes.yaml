# The load of the release gate's comparison: faultline compare ts=LAST ts --plan classes --limit 'range.steady.p98 3x'
name: classes
description: Gets, lists, puts, transactions and deletes at a steady rate, each often enough to measure its tail.
keys: { prefix: faultline/classes/, count: 512, preload: auto, distribution: zipfian, valueBytes: 256 }
clients: { connectionsPerMember: 2, deadline: 2s, watchersPerMember: 1 }
phases:
  # A p98 needs 500 samples. The rarest classes get 1,000, and at a much lower rate `compare` measures for longer.
  - name: steady
    open: { ratePerSecond: 1000, arrivals: poisson }
    duration: 20s
    mix: { get-linearizable: 38, get-serializable: 38, range: 5, put: 9, update: 5, delete: 5 }
