# Load and checks within the profile `kubernetes`, without faults or compaction. Also works on an external store:
# --target endpoints=HOST:PORT+kubernetes+no-key-version
name: objects
description: Reads, conditional writes and watches as Kubernetes sends them, at a steady rate, without faults.

keys: { prefix: /registry/faultline/, count: 256, distribution: zipfian, valueBytes: 256, perRange: 32 }
clients: { connectionsPerMember: 2, deadline: 5s, watchersPerMember: 2 }

phases:
  - name: steady
    open: { ratePerSecond: 200 }
    duration: 10s
    mix: { get-linearizable: 20, range: 5, update: 65, remove: 10 }
