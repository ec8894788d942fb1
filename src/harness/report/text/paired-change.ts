/** Formats the changes that pairs of runs have measured, for a comparison and for a suite. */

import { buildText } from "../../model/build.ts";
import { splitCostMetric } from "../../model/costs.ts";
import type { DoubtCause } from "../../model/doubts.ts";
import { formatChange, NO_VALUE, plural } from "../../model/format.ts";
import {
  type EntryComparison,
  type PairedChange,
  type PairedLimit,
  runSubject,
  type SuiteRun,
} from "../../model/suite-run.ts";
import { type NextStep, statusText, type Text, type TextBlock } from "../document/result.ts";
import { timesText } from "./cost.ts";
import { costBlocks } from "./cost-changes.ts";

const MORE_PAIRS: NextStep = {
  text: "If it is often undecided, use a quieter host, widen the limit, or raise the `budget` of the entry and of the suite: an entry's 30m allows 40 pairs.",
};
const MORE_COST_PAIRS: NextStep = {
  text: "If it is often undecided, use a quieter host, or raise the `budget` of the entry and of the suite.",
};

/** The advice for a suite's comparison that stayed undecided. Null if the entry's doubt has another `cause`. */
export function morePairsStep(comparison: EntryComparison | undefined, cause: DoubtCause | undefined): NextStep | null {
  if (comparison === undefined) return null;
  if (comparison.costs !== undefined) return cause === "too-few-runs" ? MORE_COST_PAIRS : null;
  return cause === "too-few-samples" ? MORE_PAIRS : null;
}

/** A relative change with the precision that a limit needs: "+10.2 %", "130 times". */
export function signed(share: number): string {
  return formatChange(1 + share, 1);
}

/** A measured change, which for a cost may be only a bound: "+10.2 %", "at least 14 times". */
export function changeText({ change, bound }: PairedChange): string {
  return bound === undefined ? signed(change) : timesText(1 + change, bound);
}

/** For example "+5 %" or "3 times": a percentage or a factor, as the user wrote it. */
export function limitText({ share, factor }: PairedLimit): string {
  if (factor !== undefined) return `${factor} times`;
  return `${share > 0 ? "+" : ""}${Number((share * 100).toPrecision(3))} %`;
}

/** Formats a confidence interval, such as "+8.1 to +12.4 %". */
export function intervalText(
  { low, high }: Pick<PairedChange, "low" | "high">,
  format: (share: number) => string = signed,
): string {
  if (low === null) return high === null ? "too few pairs" : `at most ${format(high)}`;
  if (high === null) return `at least ${format(low)}`;
  const upper = format(high);
  const unit = upper.slice(upper.indexOf(" "));
  return `${format(low).replace(unit, "")} to ${upper}`;
}

/** The interval of a change. A limit fails without one only if the build is several times worse in all pairs. */
export function certaintyText(change: PairedChange): string {
  const { metric, pairs, status, low, high } = change;
  // A cost is decided by counting pairs.
  if (splitCostMetric(metric) !== null) return plural(pairs, "pair");
  return status === "FAIL" && low === null && high === null ? "worse in every pair" : intervalText(change);
}

/** A caption and a table for each comparison of a suite run. `isBrief` only counts the factors that have passed. */
export function pairedBlocks({ runs }: Pick<SuiteRun, "runs">, isBrief = false): readonly TextBlock[] {
  return runs.flatMap((run) => {
    if (run.comparison?.costs !== undefined) return costBlocks(runSubject(run), run.comparison);
    if (run.comparison === undefined || run.comparison.changes.length === 0) return [];
    const { pinned, changes } = run.comparison;
    const pairs = plural(Math.max(...changes.map((change) => change.pairs)), "pair");
    const shown = changes.filter(({ limit, status }) => !isBrief || limit.factor === undefined || status !== "PASS");
    shown.sort((a, b) => Number(b.status === "FAIL") - Number(a.status === "FAIL"));
    const others = changes.length - shown.length;
    const columns = [{ title: "metric", kind: "name" } as const, "change", "interval", "limit", "result"];
    return [
      `${runSubject(run)}: ${pairs} of runs beside ${buildText(pinned.build)}`,
      { columns, rows: shown.map(cellsOf) },
      ...(others === 0 ? [] : [`${plural(others, "limit with a factor", "limits with factors")} passed.`]),
    ];
  });
}

function cellsOf(result: PairedChange): readonly Text[] {
  const { metric, pairs, change, limit, status } = result;
  return [
    metric,
    ...(pairs === 0 ? [NO_VALUE, "too few samples"] : [signed(change), certaintyText(result)]),
    limitText(limit),
    status === "INCONCLUSIVE" ? { text: "undecided", style: "warning" } : statusText(status),
  ];
}
