/** The grid of cases and measures, as a Vega-Lite specification. */
import { COST_MEASURES } from "../../metrics/cost-measures.ts";
import { COST_MEASURE_NAMES } from "../../model/costs.ts";
import { capitalize, plural } from "../../model/format.ts";
import type { Chart } from "../../report/document/chart.ts";
import { shortRatioText } from "../../report/text/cost.ts";
import { type CostResult, sentenceOf, shownValues } from "./results.ts";

const CELL = { width: 120, height: 32 } as const;
/** The cells' colours are translucent, so that the page's text colour is legible on them in both themes. */
const FILLS = { fail: "#e5484d66", inconclusive: "#f5a52466", better: "#30a46c55", pass: "#8888881a" } as const;

/** A row for each case, in the order of `results`, and a column for each measure that is above its floor. */
export function costGrid(title: string, results: readonly CostResult[], [a, b]: readonly string[]): Chart | null {
  const shown = results.filter(({ isFloor, decision }) => !(isFloor.a && isFloor.b) || decision !== "pass");
  if (shown.length === 0) return null;
  const axis = { title: null, ticks: false, domain: false, labelPadding: 6 };
  // A narrow screen shows only the first columns, so those with an excess lead.
  const exceeded = shown.filter(({ decision }) => decision !== "pass").map(({ measure }) => measure);
  const columns = [...new Set([...exceeded, ...COST_MEASURE_NAMES])].map((measure) => COST_MEASURES[measure].label);
  const text = { type: "text", fontSize: 11, aria: false } as const;
  const left = { ...text, align: "left", dx: 6 - CELL.width / 2 } as const;
  return {
    title,
    caption: `The upper value is that of ${a}, and the lower one that of ${b}. An empty cell does not apply, or is too small to measure.`,
    spec: {
      data: { values: shown.map(cellOf) },
      width: { step: CELL.width },
      height: { step: CELL.height },
      encoding: {
        x: { field: "measure", type: "nominal", sort: columns, axis: { ...axis, orient: "top", labelAngle: 0 } },
        y: { field: "name", type: "nominal", sort: null, axis },
      },
      layer: [
        {
          mark: { type: "rect", width: CELL.width - 2, height: CELL.height - 2, cornerRadius: 3 },
          encoding: { fill: { field: "fill", type: "nominal", scale: null }, description: { field: "description" } },
        },
        { mark: { ...left, dy: -6, opacity: 0.7 }, encoding: { text: { field: "a" } } },
        { mark: { ...left, dy: 7 }, encoding: { text: { field: "b" } } },
        {
          mark: { ...text, align: "right", dx: CELL.width / 2 - 5, dy: 7, fontWeight: 700 },
          encoding: { text: { field: "ratio" } },
        },
      ],
    },
  };
}

function cellOf(result: CostResult): object {
  const { costCase, measure, decision, ratio, factor, pairs, isImprovement } = result;
  const [a, b] = shownValues(result).map((value) => value.replace("bytes", "B"));
  const state = isImprovement ? "better" : decision;
  return {
    name: costCase.name,
    measure: COST_MEASURES[measure].label,
    a,
    b,
    ratio: state === "pass" ? "" : shortRatioText(ratio),
    fill: FILLS[state],
    description: `${capitalize(sentenceOf(result))} (${plural(pairs, "pair")}; the limit is ${factor} times)`,
  };
}
