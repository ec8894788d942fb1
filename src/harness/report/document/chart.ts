/** Renders the summary charts of benchmarks, which are Vega-Lite specifications, to SVG without a browser. */
import type { Config, TopLevelSpec } from "vega-lite";
import { type Html, html, raw } from "./html.ts";
import { loadVega } from "./vega.ts";

export interface Chart {
  readonly title: string;
  readonly caption: string;
  /** A mark's `description`, or else its encoded fields, becomes its tooltip. */
  readonly spec: TopLevelSpec;
  /** The same chart for a phone. Default: a phone scrolls the other one. */
  readonly narrowSpec?: TopLevelSpec;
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

/** Matches a mark with a description, which Vega has escaped. */
const DESCRIBED = /<path aria-label="([^"]*)"[^>]*\/>/g;
/** The style sheet's least width of a chart, in pixels. */
const WIDTH_MIN = 640;
/** A small chart is enlarged at most this much, because its text grows with it. */
const ZOOM_MAX = 1.25;

/** The chart as a figure. It needs no script: the browser shows the `<title>` of a mark as its tooltip. */
export async function chartFigure({ title, caption, spec, narrowSpec }: Chart): Promise<Html> {
  const svg = await svgOf(spec);
  const widthMax = Math.max(WIDTH_MIN, Math.round(ZOOM_MAX * Number(/ width="([\d.]+)"/.exec(svg)?.[1])));
  const narrow = narrowSpec && html`<div class="chart narrow">${raw(await svgOf(narrowSpec))}</div>`;
  return html`<figure><h3>${title}</h3><figcaption>${caption}</figcaption><div class="chart" style="max-width:${widthMax}px">${raw(svg)}</div>${narrow ?? null}</figure>
`;
}

/** The chart as an SVG file. It has a white background, because an image does not inherit a page's colours. */
export function chartsImage(spec: TopLevelSpec): Promise<string> {
  return svgOf({ ...spec, background: "white", padding: 12 });
}

async function svgOf(spec: TopLevelSpec): Promise<string> {
  const { vega, vegaLite } = loadVega();
  const { Error: ErrorLevel, parse, View } = vega;
  const { compile } = vegaLite;
  const view = new View(parse(compile(spec, { config: CONFIG }).spec), { renderer: "none", logLevel: ErrorLevel });
  try {
    return (await view.toSVG()).replace(
      DESCRIBED,
      (mark, text) => `${mark.slice(0, -2)}><title>${text}</title></path>`,
    );
  } finally {
    view.finalize();
  }
}
