/** Formats the changes that pairs of runs have measured, for a comparison and for a suite. */

import { buildText } from "../../model/build.ts";
import { splitCostMetric } from "../../model/costs.ts";
import { formatChange, formatPercent, NO_VALUE, plural } from "../../model/format.ts";
import { type PairedChange, type PairedLimit, runSubject, type SuiteRun } from "../../model/suite-run.ts";
import type { Text, TextBlock } from "../document/result.ts";
import { ratioText } from "./cost.ts";
import { costBlocks } from "./cost-changes.ts";
import { metricWords, resultText } from "./metric-change.ts";

/** A relative change with the precision that a limit needs: "+10.2 %", "130 times". */
export function signed(share: number): string {
  return formatChange(1 + share, 1);
}

/** A measured change, which for a cost may be only a bound: "+10.2 %", "at least 14 times". */
export function changeText({ metric, change, bound }: PairedChange): string {
  return splitCostMetric(metric) === null ? signed(change) : ratioText(1 + change, bound);
}

/** For example "+5 %" or "3 times": a percentage or a factor, as the user wrote it. */
export function limitText({ share, factor }: PairedLimit): string {
  if (factor !== undefined) return `${factor} times`;
  return `${share < 0 ? "-" : "+"}${formatPercent(Math.abs(share))}`;
}

/** Formats a confidence interval, such as "+8.1 to +12.4 %". */
export function intervalText({ low, high }: Pick<PairedChange, "low" | "high">): string {
  if (low === null) return high === null ? "too few pairs" : `at most ${signed(high)}`;
  if (high === null) return `at least ${signed(low)}`;
  const upper = signed(high);
  const unit = upper.slice(upper.indexOf(" "));
  return `${signed(low).replace(unit, "")} to ${upper}`;
}

/** `intervalText` for a metric with a limit, whose sign tells which direction is worse. */
export function limitIntervalText(change: Pick<PairedChange, "low" | "high" | "limit">): string {
  const { best, worst } = endsOf(change);
  if (best === null && worst !== null) return `no worse than ${signed(worst)}`;
  if (best !== null && worst === null) return `no better than ${signed(best)}`;
  return intervalText(change);
}

/** The ends of the confidence interval, which swap for a metric where lower is worse. */
export function endsOf({
  low,
  high,
  limit,
}: Pick<PairedChange, "low" | "high" | "limit">): Readonly<Record<"best" | "worst", number | null>> {
  return limit.share > 0 ? { best: low, worst: high } : { best: high, worst: low };
}

/** The interval of a change. A limit fails without one only if the build is several times worse in all pairs. */
export function certaintyText(change: PairedChange): string {
  const { metric, pairs, status, low, high } = change;
  // A cost is decided by counting pairs.
  if (splitCostMetric(metric) !== null) return plural(pairs, "pair");
  return status === "FAIL" && low === null && high === null ? "worse in every pair" : limitIntervalText(change);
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
    const legend = changesLegend(shown);
    const columns = [{ title: "metric", kind: "name" } as const, "change", "interval", "limit", "result"];
    return [
      `${runSubject(run)}: ${pairs} of runs against the previous build, ${buildText(pinned.build)}`,
      { columns, rows: shown.map(cellsOf) },
      ...(others === 0 ? [] : [`${plural(others, "more limit")} passed.`]),
      ...(legend === "" ? [] : [legend]),
    ];
  });
}

function cellsOf(result: PairedChange): readonly Text[] {
  const { metric, pairs, change, limit } = result;
  return [
    metricWords(metric),
    ...(pairs === 0 ? [NO_VALUE, "too few samples"] : [signed(change), certaintyText(result)]),
    limitText(limit),
    resultText(result),
  ];
}

/** Explains the undecided rows and the one-sided intervals of a table of `changes`. Empty if it has neither. */
export function changesLegend(changes: readonly PairedChange[]): string {
  const undecided = changes.filter(({ status }) => status === "INCONCLUSIVE");
  const required = new Set(undecided.filter(({ limit }) => limit.required).map(({ metric }) => metricWords(metric)));
  const sentences: string[] = [];
  if (undecided.some(({ limit }) => !limit.required))
    sentences.push(
      required.size === 0
        ? "The undecided metrics do not prevent a pass."
        : `Of the undecided metrics, only ${[...required].join(", ")} must be decided for a pass.`,
    );
  if (changes.some(({ low, high }) => (low === null) !== (high === null)))
    sentences.push("Where an interval has only one bound, the other bound needs more pairs of runs.");
  return sentences.join(" ");
}
