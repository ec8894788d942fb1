/** The result table of the read-modes benchmark, for the terminal, Markdown and HTML. */

import { formatCount, formatDuration, formatMicros, formatShare, NO_VALUE } from "../../model/format.ts";
import { intervalText } from "../../report/text/comparison.ts";
import { latencyText } from "../../report/text/indicative.ts";
import type { ModeMetrics } from "./metrics.ts";
import { READ_MODES, type Scenario } from "./options.ts";

/** One section of the table: either the healthy cluster, or the cluster with its leader partitioned. */
interface TablePart {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Shows both read modes in each cell, with a row for each scenario and target. */
export function tableOf(metrics: readonly ModeMetrics[]): readonly TablePart[] {
  const healthy = partOf(
    metrics,
    false,
    ["max reads/s", "ratio (95 % interval)", "CPU per read"],
    ([first, second]) => [
      pair(throughput(first), throughput(second)),
      ratio(first),
      pair(formatMicros(first.cpuMicros), formatMicros(second.cpuMicros)),
    ],
  );
  const cut = partOf(metrics, true, ["success rate"], ([first, second]) => [pair(answered(first), answered(second))]);
  return [
    { title: "Healthy cluster", ...healthy },
    { title: "Leader partitioned from its peers", ...cut },
  ].filter(({ rows }) => rows.length > 0);
}

type Pair = readonly [ModeMetrics, ModeMetrics];

function partOf(
  metrics: readonly ModeMetrics[],
  cut: boolean,
  own: readonly string[],
  cells: (modes: Pair) => readonly string[],
): Omit<TablePart, "title"> {
  const pairs = pairsOf(metrics.filter((one) => one.cut === cut));
  return {
    columns: ["members", "delay", "reads via", "target", ...own, "p50", "p99", "max staleness"],
    rows: pairs.map((modes) => {
      const [first, second] = modes;
      return [
        String(first.members),
        `${first.delayMs} ms`,
        readTargetText(first),
        first.target,
        ...cells(modes),
        pair(latencyText(first, "p50"), latencyText(second, "p50")),
        pair(latencyText(first, "p99"), latencyText(second, "p99")),
        first.staleNs === 0 ? "never" : formatDuration(first.staleNs),
      ];
    }),
  };
}

/** Pairs the two read modes. Rows of the same scenario are adjacent, so that the targets are easy to compare. */
function pairsOf(metrics: readonly ModeMetrics[]): readonly Pair[] {
  const keyOf = ({ members, delayMs, asked }: Scenario): string => `${members} ${delayMs} ${asked}`;
  const scenarios = new Set(metrics.map(keyOf));
  return [...scenarios].flatMap((scenario) => {
    const here = metrics.filter((one) => keyOf(one) === scenario);
    return [...new Set(here.map(({ target }) => target))].map((target) => {
      const [first, second] = READ_MODES.map((mode) => here.find((one) => one.target === target && one.mode === mode));
      return [first, second] as Pair;
    });
  });
}

export function readTargetText({ members, asked, cut }: Scenario): string {
  if (members === 1) return "the member";
  if (cut) return asked === "leader" ? "isolated leader" : "majority";
  return asked === "leader" ? "leader" : "followers";
}

function throughput({ mostPerSecond, driverWasLimit }: ModeMetrics): string {
  return mostPerSecond === null ? NO_VALUE : `${driverWasLimit ? "≥ " : ""}${formatCount(Math.round(mostPerSecond))}`;
}

function ratio({ comparison }: ModeMetrics): string {
  if (comparison?.ratio == null) return NO_VALUE;
  const estimate = comparison.faster === null ? "cannot tell" : comparison.ratio.estimate.toFixed(2);
  return `${estimate} (${intervalText(comparison.ratio)})`;
}

function answered({ answered: share }: ModeMetrics): string {
  return share === null ? NO_VALUE : formatShare(share, 1);
}

function pair(first: string, second: string): string {
  return `${first} / ${second}`;
}
