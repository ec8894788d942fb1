# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: settings
members: 1
apps:
  - name: open
    command: [ sh, service.sh, open.toml ]
    dir: /home/user/project
    env: { REGION: us-east-1 }
    publicSettings: true
    restart: never
    finishWithin: 1m
  - { name: closed, command: [ sh, service.sh, closed.toml ], dir: /home/user/project, restart: never, finishWithin: 1m }
phases:
  - { name: quiet, duration: 300ms }
seed: 39071
