name: old
budget: 10m
regressions: fail
figures: [put.run.unanswered]
thresholds: [put.steady.rate > baseline - 90%, put.run.unanswered < 50%]
plans:
  - { plan: calm.yaml, figures: [put.steady.longest, put.steady.rate], set: { clients.watchAgainEvery: 4s, phases.steady.ask: any } }
  - { plan: promises, duration: 8s, rate: 20 }
accepted: [{ since: 2020-01-01, metric: put.steady.longest }]
keep: { nights: 5, failedOfAKind: 2 }
