# A kill preserves the page cache; a power loss does not. Needs root on Linux: each member gets its own ext4 image.
name: power
description: All members lose power three times, while writing, compacting and defragmenting; no acknowledged write may be lost.
flags: { snapshot-count: 200 }
x-load: &load
  open: { ratePerSecond: 200, arrivals: poisson }
  duration: 6s
  mix: { get-linearizable: 3, put: 5, update: 1, delete: 1 }
phases:
  - { name: writing, <<: *load }
  - { name: compacting, <<: *load }
  - { name: defragmenting, <<: *load }
faults:
  - { power-loss: { member: all }, phase: writing, at: 3s, duration: 100ms }
  - { compact: { every: 200ms }, phase: compacting }
  - { power-loss: { member: all }, phase: compacting, at: 3s, duration: 100ms }
  - { defragment: { every: 100ms }, phase: defragmenting }
  - { power-loss: { member: all }, phase: defragmenting, at: 3s, duration: 100ms }
