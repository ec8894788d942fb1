# etcd issue 14027: a linearizable read that meets a change of the leader loses its ReadIndex request. The member waits
# 7 s for the response, and every later linearizable read on that member waits behind it.
#
# The delay widens the time in which a request can be lost. etcd's guarantees allow slow reads, so the plan fails by its
# threshold. It passes on 3.4.20, which repeats the request. That release then panics with its default logger, so the
# plan sets a log level, with which faultline selects the other logger.
name: etcd-14027
description: A leadership transfer must not hold up linearizable reads for seconds.
target: etcd@3.4.15
logLevel: debug
clients: { deadline: 10s }
keys: { count: 8 }
phases:
  - { name: steady, open: { ratePerSecond: 200 }, duration: 25s, mix: { get-linearizable: 1 } }
faults:
  - { latency: { between: members, delay: 20ms }, phase: steady }
  - { move-leader: { every: 1s }, name: moves, phase: steady, at: 1s, duration: 15s }
thresholds: [get-linearizable.run.max < 4s]
