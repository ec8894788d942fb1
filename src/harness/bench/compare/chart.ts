/** The chart of a metric with a limit, as a Vega-Lite specification. */

import { capitalize } from "../../model/format.ts";
import type { Chart } from "../../report/document/chart.ts";
import { metricWords } from "../../report/text/metric-change.ts";
import { intervalText, limitIntervalText, limitText, signed } from "../../report/text/paired-change.ts";
import type { LimitResult, Pair } from "./comparison.ts";
import { proofText } from "./text.ts";

/** Vega cannot call `formatChange`, so this expression switches to a factor at the same ratio. */
const AXIS_LABEL =
  "datum.value < 2 ? format(datum.value - 1, datum.value == 1 ? '.0%' : '+.4~%') : format(datum.value, ',~f') + ' times'";
const COLOUR = "var(--get-linearizable)";
const WIDE = { width: 860, ticksMax: 9 } as const;
const NARROW = { width: 310, ticksMax: 4 } as const;
const HEIGHT = 44;
/** The dots take turns in these rows, so that pairs with the same change do not hide each other. */
const DOT_ROWS = [22, 12, 32];
/** The room on each side of the marks, as a share of their range. */
const PADDING = 0.12;
/** A logarithmic axis has no place for a fall to zero, so a smaller ratio is drawn at this one. */
const RATIO_MIN = 1e-4;

/** Shows each pair's change as a dot and the confidence interval as a bar, with lines at zero and at the limit. */
export function limitChart(change: LimitResult, pairs: readonly Pair[]): Chart {
  const { figure, median, low, high, limit } = change;
  const changes = pairs.flatMap(({ a, b }, i) => {
    const [before, after] = [a[figure] ?? 0, b[figure] ?? 0];
    const y = DOT_ROWS[i % DOT_ROWS.length];
    return before > 0 && after > 0
      ? { x: ratioOf(after / before - 1), y, text: `pair ${i + 1}: ${signed(after / before - 1)}` }
      : [];
  });
  const lines = [
    { x: 1, text: "no change", y: -6 },
    // A large change squeezes the two lines together, so their labels are at different heights.
    { x: ratioOf(limit.share), text: `limit ${limitText(limit)}`, y: -19 },
  ];
  const interval =
    low === null || high === null ? [] : [{ x: ratioOf(low), x2: ratioOf(high), text: intervalText(change) }];
  const middle = { x: ratioOf(median), text: `median ${signed(median)}` };
  const domain = domainOf([
    ...[...changes, ...lines, ...interval, middle].map(({ x }) => x),
    ...interval.map(({ x2 }) => x2),
  ]);
  const restsOnInterval = !change.large && limit.factor === undefined && (low ?? high) !== null;
  const proof = restsOnInterval ? `interval: ${limitIntervalText(change)}` : proofText(change);
  const specOf = ({ width, ticksMax }: typeof WIDE | typeof NARROW): Chart["spec"] => ({
    width,
    height: HEIGHT,
    encoding: {
      x: {
        field: "x",
        type: "quantitative",
        title: null,
        // Changes are ratios: a value can rise without bound, but cannot fall by more than 100 %.
        scale: { type: "log", domain, nice: false },
        axis: { values: ticksOf(domain, ticksMax), labelExpr: AXIS_LABEL, labelFlush: false },
      },
      description: { field: "text" },
    },
    layer: [
      { data: { values: lines }, mark: { type: "rule", color: "currentColor", opacity: 0.5, strokeDash: [3, 3] } },
      {
        data: { values: lines },
        mark: { type: "text", y: { expr: "datum.y" } },
        encoding: { text: { field: "text" } },
      },
      {
        data: { values: interval },
        mark: { type: "rule", color: COLOUR, opacity: 0.35, strokeWidth: 10 },
        encoding: { x2: { field: "x2" } },
      },
      { data: { values: changes }, mark: { type: "circle", color: COLOUR, size: 60, y: { expr: "datum.y" } } },
      {
        data: { values: [middle] },
        mark: { type: "tick", color: "currentColor", opacity: 1, thickness: 2.5, size: 22 },
      },
    ],
  });
  return {
    title: `${capitalize(metricWords(figure))}: ${signed(median)}`,
    caption: `Each dot is a pair of runs. ${capitalize(proof)}.`,
    spec: specOf(WIDE),
    narrowSpec: specOf(NARROW),
  };
}

function ratioOf(change: number): number {
  return Math.max(RATIO_MIN, 1 + change);
}

function domainOf(ratios: readonly number[]): [number, number] {
  const finite = ratios.filter(Number.isFinite);
  const [least, most] = [Math.min(...finite), Math.max(...finite)];
  const room = (most / least) ** PADDING;
  return [least / room, most * room];
}

/** At most `countMax` round ratios: even steps of the change in a small range, and round factors in a large one. */
function ticksOf([from, to]: readonly [number, number], countMax: number): number[] {
  const range = (first: number, last: number): number[] =>
    Array.from({ length: Math.floor(last) - Math.ceil(first) + 1 }, (_, i) => Math.ceil(first) + i);
  const rounds = (leads: readonly number[], first: number, last: number): number[] =>
    range(first, last).flatMap((power) => leads.map((lead) => lead * 10 ** power));
  if (to / from < 5) {
    const step = rounds([1, 2, 5], -4, 0).find((one) => (to - from) / one < countMax) ?? 1;
    return range((from - 1) / step, (to - 1) / step).map((steps) => 1 + steps * step);
  }
  const within = (leads: readonly number[]): number[] =>
    rounds(leads, Math.log10(from) - 1, Math.log10(to)).filter((ratio) => ratio >= from && ratio <= to);
  return (
    [
      [1, 2, 5],
      [1, 3],
    ]
      .map(within)
      .find(({ length }) => length <= countMax) ?? within([1])
  );
}
