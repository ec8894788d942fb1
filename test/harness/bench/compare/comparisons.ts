/** Whole comparisons and their pages, from simulated pairs. */
import type { Build, Comparison, Pair } from "../../../../src/harness/bench/compare/comparison.ts";
import { type ComparisonFindings, conclude } from "../../../../src/harness/bench/compare/conclude.ts";
import { comparisonDocument } from "../../../../src/harness/bench/compare/document.ts";
import { resultPage } from "../../../../src/harness/report/document/page.ts";
import { type ByMetric, pairOf } from "./simulated.ts";

/** Pairs with these ratios of B to A, plus or minus 1 %. */
export function pairsWith(ratios: ByMetric, count = 10): readonly Pair[] {
  return Array.from({ length: count }, (_, i) => pairOf((name) => (ratios[name] ?? 1) * (0.991 + i / 500)));
}

export function comparisonOf(findings: ComparisonFindings, targetOfB = "ts"): Comparison {
  const build = (target: string): Build => ({
    target,
    label: "etcd-ts",
    build: { version: "0.1.0", commit: "f09421d0123", dirty: true },
    promises: { verdict: "kept", headline: "passed", run: "run-1", flushed: null },
    capacityPerSecond: 5000,
  });
  return {
    version: 1,
    run: "compare-1",
    command: "faultline compare 'ts=<old>' ts",
    startedAt: "2026-01-01T00:00:00.000Z",
    plan: "steady",
    seed: 1,
    ratePerSecond: 1000,
    looks: [10],
    tookMs: 480_000,
    interrupted: false,
    a: build("ts=<old>"),
    b: build(targetOfB),
    label: "<rc1>",
    pairs: findings.pairs,
    ...conclude(findings),
  };
}

export const comparisonPage = (comparison: Comparison): Promise<string> => resultPage(comparisonDocument(comparison));
