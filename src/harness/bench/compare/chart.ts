/** The chart of a metric with a limit, as a Vega-Lite specification. */

import { capitalize } from "../../model/format.ts";
import type { Chart } from "../../report/document/chart.ts";
import { metricWords } from "../../report/text/metric-change.ts";
import { intervalText, limitIntervalText, limitText, signed } from "../../report/text/paired-change.ts";
import type { LimitResult, Pair } from "./comparison.ts";
import { proofText } from "./text.ts";

/** Vega cannot call `formatChange`, so this expression switches to a factor at the same ratio. */
const AXIS_LABEL = "datum.value < 1 ? datum.label : format(datum.value + 1, ',~f') + ' times'";
const COLOUR = "var(--get-linearizable)";
const [WIDTH, HEIGHT] = [860, 44];

/** Shows each pair's change as a dot and the confidence interval as a bar, with lines at zero and at the limit. */
export function limitChart(change: LimitResult, pairs: readonly Pair[]): Chart {
  const { figure, median, low, high, limit } = change;
  const changes = pairs.flatMap(({ a, b }, i) => {
    const [before, after] = [a[figure] ?? 0, b[figure] ?? 0];
    return before > 0 && after > 0
      ? { x: after / before - 1, text: `pair ${i + 1}: ${signed(after / before - 1)}` }
      : [];
  });
  const lines = [
    { x: 0, text: "no change", y: -6 },
    // A large change squeezes the two lines together, so their labels are at different heights.
    { x: limit.share, text: `limit ${limitText(limit)}`, y: -19 },
  ];
  const interval = low === null || high === null ? [] : [{ x: low, x2: high, text: intervalText(change) }];
  const restsOnInterval = !change.large && limit.factor === undefined && (low ?? high) !== null;
  const proof = restsOnInterval ? `interval: ${limitIntervalText(change)}` : proofText(change);
  return {
    title: `${capitalize(metricWords(figure))}: ${signed(median)}`,
    caption: `Each dot is a pair of runs. ${capitalize(proof)}.`,
    spec: {
      width: WIDTH,
      height: HEIGHT,
      encoding: {
        x: {
          field: "x",
          type: "quantitative",
          title: null,
          scale: { padding: 40 },
          axis: { format: "+~%", tickCount: 8, labelExpr: AXIS_LABEL },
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
        { data: { values: changes }, mark: { type: "circle", color: COLOUR, size: 60 } },
        {
          data: { values: [{ x: median, text: `median ${signed(median)}` }] },
          mark: { type: "tick", color: "currentColor", opacity: 1, thickness: 2.5, size: 22 },
        },
      ],
    },
  };
}
