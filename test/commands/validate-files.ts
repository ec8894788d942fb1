/** A valid plan and a valid suite, in which the tests of `faultline validate` make their mistakes. */

export const PLAN = `name: mine
runtime: process
keys: { distribution: zipfian }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 9s, mix: { put: 1 } }
faults:
  - { partition: { isolate: leader }, phase: steady, at: 3s, duration: 3s, name: cut }
checks: [linearizable]
thresholds: [put.steady.p99 < 50ms]
`;
export const SUITE = `name: night
budget: 1h
plans: [{ plan: mine.yaml, duration: 18s }]
compare: [{ plan: steady, limits: [put.steady.p99 +10%] }]
keep: { suiteRuns: 3 }
`;
