name: python-lock
description: A short lock with Python's etcd3gw, whose holder is killed. Needs etcd3gw and --trust.
# Run `pip install -r requirements.txt` first.
apps:
  - name: batch
    command: [python3, lock.py, "{endpoint}"]
    files: [requirements.txt]
    env: { BUG: "off" }
    count: 3
    restart: on-failure
    ready: { line: ^started }
    keys: /locks/
    leads: { from: ^locked, until: ^unlocking }
phases:
  - { name: kill, duration: 6s }
  - { name: finish, duration: 25s }
faults:
  - { kill: { app: batch, member: holder }, phase: kill, at: 4s, until: lease-expired }
