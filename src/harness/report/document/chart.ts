/** Renders Vega-Lite charts to SVG without a browser. */
import { Error as ErrorLevel, parse, type Spec, View } from "vega";
import { type Config, compile } from "vega-lite";
import type { Chart } from "../run/chart-parts.ts";

/** A chart as static SVG, plus the Vega specification from which the page's script makes it interactive. */
export interface RenderedChart {
  readonly chart: Chart;
  readonly svg: string;
  readonly spec: Spec;
}

/** Text and axes inherit the page's colour, so that one SVG works in both the light and the dark theme. */
const CONFIG: Config = {
  background: "transparent",
  font: "system-ui, -apple-system, 'Segoe UI', sans-serif",
  view: { stroke: "transparent" },
  axis: {
    labelColor: "currentColor",
    titleColor: "currentColor",
    domainColor: "currentColor",
    tickColor: "currentColor",
    gridColor: "currentColor",
    domainOpacity: 0.4,
    tickOpacity: 0.4,
    gridOpacity: 0.1,
    labelFontSize: 11,
    titleFontSize: 11,
    titleFontWeight: 500,
  },
  legend: { labelColor: "currentColor", titleColor: "currentColor", labelFontSize: 11 },
  text: { color: "currentColor" },
};

/** Matches the invisible hover targets. They are half of an SVG's size and useless without scripts. */
const UNSEEN = /<path[^>]* opacity="0"\/>/g;

/** Compiles Vega-Lite to Vega, so that the page need not embed the compiler, and renders it to SVG. */
export async function renderChart(chart: Chart): Promise<RenderedChart> {
  const { spec } = compile(chart.spec, { config: CONFIG });
  const view = new View(parse(spec), { renderer: "none", logLevel: ErrorLevel });
  try {
    return { chart, svg: (await view.toSVG()).replace(UNSEEN, ""), spec };
  } finally {
    view.finalize();
  }
}
