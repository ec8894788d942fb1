/** Prepares the read-modes benchmark for a user's plan, as its command does. */
import { readModePlans } from "../../../../src/harness/bench/read-modes/benchmark.ts";
import { planUseOf } from "../../../../src/harness/bench/read-modes/differences.ts";
import type { BenchmarkConfig } from "../../../../src/harness/bench/read-modes/options.ts";
import { workloadOf } from "../../../../src/harness/bench/read-modes/workload.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { CONFIG, parsed } from "./fake-runs.ts";

/** Three zones and a distant site, with lists and many watchers. */
export const ZONES = {
  name: "ours",
  members: 4,
  topology: {
    sites: ["a", "b", "c", "dr"],
    rtt: "1.5ms",
    links: { "a/dr": "30ms", "b/dr": "30ms", "c/dr": "30ms" },
    leader: "a",
  },
  keys: { count: 1000, preload: true, valueBytes: 2048, perRange: 50 },
  clients: { deadline: "1s", watchersPerMember: 50 },
  phases: [phaseWith({ "get-linearizable": 55, range: 40, put: 5 })],
};

export function phaseWith(mix: object, more: object = {}): object {
  return { name: "day", open: { ratePerSecond: 100 }, duration: "20s", mix, ...more };
}

/** The benchmark's configuration, and the plans of its runs. */
export function benchmarkOf(plan: Plan, more: Partial<BenchmarkConfig> = {}, hasDefaultChecks = true) {
  const config = { ...CONFIG, members: [plan.members], delaysMs: [], workload: workloadOf(plan, BUILT_IN), ...more };
  const runs = readModePlans(config, BUILT_IN);
  const use = planUseOf({ plan, registry: BUILT_IN, hasDefaultChecks }, config, runs);
  return { config: { ...config, plan: use }, use, runs: runs.map((run) => run.plan) };
}

/** The same for `ZONES` with some keys replaced. */
export function zonesWith(keys: object = {}, more: Partial<BenchmarkConfig> = {}) {
  return benchmarkOf(parsed({ ...ZONES, ...keys }), more, !("checks" in keys));
}
