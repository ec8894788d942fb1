/** Simulated pairs of runs of the shipped plan `steady`, for tests of a comparison's decisions. */
import type { Prng } from "../../../../src/base/prng.ts";
import type { Pair } from "../../../../src/harness/bench/compare/comparison.ts";
import type { ComparisonFindings } from "../../../../src/harness/bench/compare/conclude.ts";
import { readLimits, withDefaultLimits } from "../../../../src/harness/bench/compare/limits.ts";
import { comparedPhase } from "../../../../src/harness/bench/compare/load.ts";
import { safetySubject } from "../../../../src/harness/bench/compare/safety.ts";
import type { MetricUnit } from "../../../../src/harness/model/metric.ts";
import type { Phase, Plan } from "../../../../src/harness/model/plan.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";

export const PLAN: Plan = (await loadPlanFile("steady", { target: { kind: "ts" }, seed: 7 })).plan;
export const PHASE = comparedPhase(PLAN) as Phase;

export const CPU = "request.steady.cpu";
export const P50 = "request.steady.p50";
export const PUT_P50 = "put.steady.p50";
export const WATCH_P50 = "watch.steady.p50";
export const P99 = "request.steady.p99";
export const CAPACITY = "request.steady.capacity";
export const MEMORY = "member.steady.memory";

export type ByMetric = Readonly<Record<string, number>>;

const UNITS = new Map<string, MetricUnit>([
  ...[CPU, P50, PUT_P50, WATCH_P50, P99].map((name) => [name, "ns"] as const),
  [CAPACITY, "per-second"],
  [MEMORY, "bytes"],
]);

/** A standard normal random number, by Marsaglia's polar method. */
export function normal(prng: Prng): number {
  for (;;) {
    const [u, v] = [2 * prng.float() - 1, 2 * prng.float() - 1];
    const s = u * u + v * v;
    if (s > 0 && s < 1) return u * Math.sqrt((-2 * Math.log(s)) / s);
  }
}

/** A pair in which each default metric of B is `ratio(metric)` times A's. */
export function pairOf(ratio: (metric: string) => number): Pair {
  const side = (value: (metric: string) => number): ByMetric => {
    const values: Record<string, number> = {};
    for (const name of UNITS.keys()) values[name] = value(name);
    return values;
  };
  return { first: "a", seed: 1, a: side(() => 100_000), b: side((name) => 100_000 * ratio(name)) };
}

/** The findings for two builds that passed their safety runs. `limits` has the syntax of `--limit`. */
export function findingsOf(pairs: readonly Pair[], limits: readonly string[] = []): ComparisonFindings {
  const names = ["ts=<old>", "ts"] as const;
  return {
    names,
    phase: PHASE.name,
    limits: withDefaultLimits(PLAN, PHASE, readLimits(limits, PLAN, PHASE).limits),
    thresholds: [],
    looks: 1,
    evidence: names.map((name) => ({ subject: safetySubject(name), kind: "pass", summary: "passed" })),
    pairs,
    discarded: [],
    thresholdRuns: [],
    units: UNITS,
    pairsMs: 400_000,
  };
}
