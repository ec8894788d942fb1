# Watches a running cluster while another tool restarts its members one at a time. Pass --target endpoints=HOST:PORT,...
# and a --duration that outlasts the maintenance. Let the run finish, because a run that you interrupt cannot pass.
# Neither can a run in which no member restarts.
#
# The set of members must stay the same, and so must their addresses. A removed member counts as one that never came
# back, and a new member at an old address makes the run INCONCLUSIVE.
#
# Every member must serve within 20 s after the load. If a member comes back only after the load, a warning tells you to
# raise --duration. That warning and the summary's line `restarts` need the members' /metrics.
#
# To limit how long one member may be away, name it in a threshold: --threshold 'put@m1.run.outage < 30s'. Write a name
# with dots only up to the first one; members that share that part cannot be named. If the cluster has no such member,
# the run says so when it connects, and cannot pass. A plan file can have such a threshold only if its own `target`
# names the endpoints.
name: maintenance
description: Five minutes of light load on a running cluster, while you restart its members; writes must not pause for 5 s.
keys: { prefix: faultline/maintenance/, count: 100, valueBytes: 64 }
# After SIGTERM, Go etcd waits about 7 s for open watches before it exits, and this plan keeps one on every member.
clients: { deadline: 2s, watchersPerMember: 1 }

phases:
  - name: steady
    open: { ratePerSecond: 100 }
    duration: 5m
    mix: { get-linearizable: 2, get-serializable: 1, put: 2 }

checks: [linearizable, serializable, watch, converged, restarted]

thresholds:
  # faultline does not know when a member is meant to be down, so any single request may fail.
  - request.steady.errors <= 100%
  # But some member must keep serving. 5 s leave room for an election with the default timeout of 1 s.
  - put.run.outage < 5s
  - get-linearizable.run.outage < 5s
