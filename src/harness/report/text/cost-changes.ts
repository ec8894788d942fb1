/** Shows a suite's comparison of costs, of which only those that have moved are listed. */

import { sum } from "../../../base/sum.ts";
import { editedCommand } from "../../invocation.ts";
import { hasCostMoved } from "../../metrics/trends/cost-changes.ts";
import { buildText } from "../../model/build.ts";
import { type CostCase, splitCostMetric } from "../../model/costs.ts";
import { plural } from "../../model/format.ts";
import type { EntryComparison, PairedChange } from "../../model/suite-run.ts";
import type { Text, TextBlock } from "../document/result.ts";
import { ratioText } from "./cost.ts";
import { metricWords, resultText } from "./metric-change.ts";

/** A build that is slower in general moves hundreds of costs, and the comparison's own report has them all. */
export const LISTED_COSTS_MAX = 10;

/** A caption, and a table if anything has moved: failures first, and then the largest changes. */
export function costBlocks(subject: string, { pinned, changes, costs = {} }: EntryComparison): readonly TextBlock[] {
  const measured = changes.length + sum(Object.values(costs).map(({ ratios }) => Object.keys(ratios).length));
  if (measured === 0) return [];
  const size = ({ change }: PairedChange): number => Math.abs(Math.log1p(change));
  const moved = changes.filter(hasCostMoved);
  moved.sort((a, b) => Number(b.status === "FAIL") - Number(a.status === "FAIL") || size(b) - size(a));
  const undecided = changes.filter(({ status }) => status === "INCONCLUSIVE").length;
  const doubt = undecided === 0 ? "" : `; ${plural(undecided, "needs", "need")} more pairs of runs`;
  const lower = moved.filter(({ change }) => change < 0).length;
  const counts = [
    ...(moved.length === lower ? [] : [`${plural(moved.length - lower, "is", "are")} clearly higher`]),
    ...(lower === 0 ? [] : [`${plural(lower, "is", "are")} clearly lower`]),
  ];
  const finding = counts.join(" and ") || "none is clearly higher or lower";
  const caption = `${subject}: of ${plural(measured, "measured cost")}, ${finding} than on the previous build, ${buildText(pinned.build)}${doubt}`;
  if (moved.length === 0) return [caption];
  const rows = moved.slice(0, LISTED_COSTS_MAX).map(cellsOf);
  return [
    caption,
    { columns: [{ title: "metric", kind: "name" }, "change", "pairs", "limit", "result"], rows },
    ...(rows.length === moved.length
      ? []
      : [`The comparison's report has ${plural(moved.length - rows.length, "more cost")}.`]),
  ];
}

function cellsOf(result: PairedChange): readonly Text[] {
  const { metric, change, bound, pairs, limit, isImprovement } = result;
  const verdict: Text = isImprovement ? { text: "better", style: "good" } : resultText(result);
  return [metricWords(metric), ratioText(1 + change, bound), String(pairs), `${limit.factor} times`, verdict];
}

/**
 * A `compare` command that runs only `costCase`, if there is one. The last `--set` of a path overrides the others. The
 * limits on other cases are removed, because `compare` refuses a limit that it would not measure.
 */
export function repeatingCase(command: string, costCase: CostCase | undefined): string {
  if (costCase === undefined) return command;
  return editedCommand(command, (words) => {
    const isOtherLimit = (index: number): boolean => {
      const [metric = ""] = words[index + 1]?.trim().split(/\s/) ?? [];
      return words[index] === "--limit" && splitCostMetric(metric)?.costCase.name !== costCase.name;
    };
    const kept = words.filter((_, index) => !isOtherLimit(index) && !isOtherLimit(index - 1));
    return [...kept, "--set", `costs.cases=[${costCase.name}]`];
  });
}
