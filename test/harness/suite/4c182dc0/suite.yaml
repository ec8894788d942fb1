name: own
budget: 10m
mustFail: null
targets: [etcd]
regressions: fail
plans:
  - { plan: calm.yaml, metrics: [put.steady.p50, request.steady.cpu, put.steady.errors] }
