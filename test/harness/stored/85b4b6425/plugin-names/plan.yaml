# The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.

name: own
members: 1
keys: { count: 4 }
phases:
  - { name: steady, open: { ratePerSecond: 10 }, duration: 2s, mix: { put: 1 } }
plugins: [ /home/user/project/own.mjs ]
faults:
  - { cut-link: { as: silence }, phase: steady, duration: 300ms }
  - { restore: { as: silence }, phase: steady, at: 500ms, duration: 300ms }
  - { clock: { as: silence }, phase: steady, at: 1s, duration: 300ms }
seed: 1
topology: { count: 2 }
apps: { count: 1 }
epochs: { count: 3 }
