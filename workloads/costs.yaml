# Finds a regression that hits one kind of request: faultline compare etcd@3.6.8 etcd@3.6.9 --plan costs
# To run only some of the cases, add --set 'costs.cases=[keepalive, user-keepalive]'.
name: costs
description: Each kind of request, alone and under load, on a filled store, to compare what it costs two builds.
keys: { prefix: /registry/costs/ }
clients: { deadline: 30s }
costs:
  keys: 20000
  versions: 3
  valueBytes: 512
  leases: 1000
  leaseKeys: 10000
  watches: 2000
  users: 200
