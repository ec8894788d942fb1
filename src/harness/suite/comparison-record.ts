/** What a suite keeps of a comparison's result. */
import type { Comparison, LimitResult } from "../bench/compare/comparison.ts";
import type { EntryComparison, PairedChange } from "../model/suite-run.ts";

const STATUSES = { pass: "PASS", fail: "FAIL", inconclusive: "INCONCLUSIVE" } as const;

export function comparisonRecord({ a, judged }: Pick<Comparison, "a" | "judged">): EntryComparison {
  return { pinned: { target: a.target, build: a.build }, changes: judged.map(changeRecord) };
}

function changeRecord(result: LimitResult): PairedChange {
  const { unit, pairs, low, high } = result;
  const { figure: metric, ...limit } = result.limit;
  return {
    metric,
    unit,
    pairs,
    pinnedValue: result.a,
    value: result.b,
    change: result.median,
    low,
    high,
    limit,
    status: STATUSES[result.decision],
  };
}
