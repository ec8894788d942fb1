name: python-counter
description: A counter with Python's etcd3gw, through a lost response. Needs etcd3gw, etcdctl and --trust.
# Run `pip install -r requirements.txt` first.
apps:
  - name: counter
    command: [python3, counter.py, "{endpoint}"]
    files: [requirements.txt]
    env: { BUG: "off" }
    count: 2
    restart: on-failure
    ready: { line: ^started }
    keys: orders/total
    # A total that is too high passes through the right value, so it is read only after the instances have exited.
    finishWithin: 1m
    verify: [sh, -c, 'total=$(etcdctl get orders/total --print-value-only); echo "$total of 60"; [ "$total" = 60 ]']
phases: [{ name: steady, duration: 6s }]
faults:
  - { lose-response: { app: counter, member: random }, phase: steady, at: 1s, duration: 4s }
