# The plan that `npm start` runs. It shows what a linearizable read costs over a serializable one, and what each of them
# and the watches do while the leader is cut off.
name: read-heavy
description: Nine reads in ten, in both modes, and watches, on three members 10 ms apart, through a partition of the leader.
members: 3

# One member in each site. Toxiproxy adds the round trip between the sites; each client is beside its member.
topology: { sites: [east, west, central], rtt: 10ms }

keys:
  prefix: read-heavy/
  count: 128
  distribution: zipfian
  valueBytes: 256

clients:
  connectionsPerMember: 2
  deadline: 2s
  watchersPerMember: 1

# Both phases are open loops, at rates that leave two slow cores CPU to spare.
phases:
  # The higher rate makes the members compile their hot code before the measurement starts.
  - name: warm-up
    open: { ratePerSecond: 600, arrivals: poisson }
    duration: 18s
    mix: &mix { get-linearizable: 45, get-serializable: 45, put: 10 }
    measured: false
  - name: steady
    open: { ratePerSecond: 400, arrivals: poisson }
    duration: 36s
    mix: *mix

# A cluster has 10 s to recover from each change. Both the partition and the load after it last longer than that.
faults:
  - partition: { isolate: leader }
    phase: steady
    at: 11s
    duration: 13s

checks: [linearizable, serializable, watch, converged]
