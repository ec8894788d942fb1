# A nemesis that injects one short fault, and is quiet for the rest of its phase.
name: quiet-nemesis
x-load: &load
  open: { ratePerSecond: 40 }
  mix: { put: 1, get-linearizable: 1 }
phases:
  - { name: before, <<: *load, duration: 3s }
  - { name: steady, <<: *load, duration: 21s }
  - { name: after, <<: *load, duration: 3s }
faults:
  - { nemesis: { kinds: { defragment: 1 }, faultDuration: 1s, quietPeriod: 60s }, phase: steady }
