/** The dashboard's trend charts, as hand-written SVG that stays small for a year of suite runs. */
import { changedKeys } from "../../metrics/trends/plan-versions.ts";
import { conditionsOf, type Trend, type TrendLine, type TrendPoint } from "../../metrics/trends/trends.ts";
import { formatChange, formatMetric } from "../../model/format.ts";
import { type Html, html, raw } from "../document/html.ts";
import { planChangeText } from "../text/regression.ts";
import { causeOf, stepKind } from "./change-points.ts";
import { dayOf, MONTHS } from "./text.ts";

/** Number of line colours in the style sheet. Further targets reuse them. */
const COLOURS = 6;
const WIDTH = 720;
const HEIGHT = 270;
const LEFT = 104;
const RIGHT = 12;
const TOP = 14;
const BOTTOM = 36;
/** Maximum width in pixels of the level line on each side of a change point. */
const LEVEL_WIDTH = 60;
const LABEL_WIDTH = 50;
const TICKS = 4;
const TIME_TICKS = 4;

/** One chart per metric and plan, with a line for each target. */
export function chartsOf(trends: readonly Trend[], plotted: readonly Trend[]): Html {
  const hidden = trends.length - plotted.length;
  const targets = new Set(trends.flatMap(({ lines }) => lines.map(({ target }) => target)));
  const colours: Colours = new Map([...targets].map((target, i) => [target, `var(--line-${i % COLOURS})`]));
  return html`<div class="charts">${plotted.map((trend) => chart(trend, chartId(plotted, trend), colours))}</div>
${hidden === 0 ? null : html`<p class="soft">${hidden} more charts are omitted: the same metrics for other plans, and metrics no longer tracked. Select two runs to compare all their metrics.</p>`}`;
}

/** The id of a trend's chart; null if it is not plotted. */
export function chartId(plotted: readonly Trend[], trend: Trend | undefined): string | null {
  const index = plotted.indexOf(trend as Trend);
  return index < 0 ? null : `chart-${index + 1}`;
}

/** The colour of each target, the same in every chart. */
type Colours = ReadonlyMap<string, string>;

function chart(trend: Trend, id: string | null, colours: Colours): Html {
  const { metric, plan, lines } = trend;
  return html`<figure id="${id}"><h3><code>${metric.name}</code> <span class="soft">${plan}</span></h3>
<figcaption>${lines.map(({ target, points }) => {
    const last = points.at(-1) as TrendPoint;
    return html`<span><i style="background:${colours.get(target) as string}"></i>${target} <b>${formatMetric({ ...metric, value: last.value })}</b></span> `;
  })}</figcaption>${svgOf(trend, colours)}</figure>
`;
}

/** Maps times and values to SVG coordinates. */
interface Scale {
  x(point: TrendPoint): number;
  y(value: number): number;
}

function svgOf(trend: Trend, colours: Colours): Html {
  const { metric, lines } = trend;
  const points = lines.flatMap((line) => line.points);
  const values = points.map(({ value }) => value).filter((value) => value > 0);
  if (values.length === 0) return html`<p class="soft">Zero in every suite run.</p>`;
  const [low, high] = [values.reduce((a, b) => Math.min(a, b)) / 1.04, values.reduce((a, b) => Math.max(a, b)) * 1.04];
  const times = points.map(timeOf);
  const [from, to] = [times.reduce((a, b) => Math.min(a, b)), times.reduce((a, b) => Math.max(a, b))];
  const scale: Scale = {
    x: (point) => interpolate(to === from ? 1 : (timeOf(point) - from) / (to - from), LEFT, WIDTH - RIGHT),
    y: (value) => interpolate(Math.log(Math.max(value, low) / low) / Math.log(high / low), HEIGHT - BOTTOM, TOP),
  };
  return html`<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${metric.name} over time, on a log scale">
${valueTicks(low, high).map(
  (value) =>
    html`<path class="rule" d="M${LEFT} ${scale.y(value)}H${WIDTH - RIGHT}"/><text x="${LEFT - 10}" y="${scale.y(value) + 7}" text-anchor="end">${formatMetric({ ...metric, value })}</text>`,
)}${timeTicks(from, to).map(
  ({ share, name }) =>
    html`<text x="${interpolate(share, LEFT, WIDTH - RIGHT)}" y="${HEIGHT - 8}" text-anchor="${share === 0 ? "start" : share === 1 ? "end" : "middle"}">${name}</text>`,
)}
${lines.map((line) => html`<path class="line" style="stroke:${colours.get(line.target) as string}" d="${path(line, scale)}"/>`)}
${editMarks(lines, scale)}${lines.flatMap((line) => stepMarks(trend, line, scale))}</svg>`;
}

/** The SVG path of a line, broken wherever the plan or the kind of host changed: those values are not comparable. */
function path({ points }: TrendLine, { x, y }: Scale): string {
  let conditions = "";
  let [lastX, lastY] = [0, 0];
  return points
    .map((point) => {
      const name = conditionsOf(point);
      const [toX, toY] = [x(point), y(point.value)];
      const step = name === conditions ? `l${toX - lastX} ${toY - lastY}` : `M${toX} ${toY}l0 0`;
      [conditions, lastX, lastY] = [name, toX, toY];
      return step;
    })
    .join("")
    .replaceAll(" -", "-");
}

/** A dashed rule wherever the plan was edited. Only the last has a label, so that close ones stay readable. */
function editMarks(lines: readonly TrendLine[], { x }: Scale): readonly Html[] {
  const edits = new Map<number, string>();
  for (const { points } of lines)
    points.slice(1).forEach((point, i) => {
      const last = points[i] as TrendPoint;
      if (last.version.id === point.version.id) return;
      const text = `${dayOf(point.suiteRun)}: ${planChangeText(changedKeys(last.version, point.version))}`;
      edits.set(Math.round((x(last) + x(point)) / 2), text);
    });
  const lastAt = Math.max(...edits.keys());
  return [...edits].map(([at, text]) => {
    const [from, anchor] = at > WIDTH / 2 ? [at - 6, "end"] : [at + 6, "start"];
    const label = html`<text x="${from}" y="${(TOP + HEIGHT - BOTTOM) / 2}" text-anchor="${anchor}">plan changed</text>`;
    return html`<g class="edit"><title>${text}</title><path d="M${at} ${TOP}V${HEIGHT - BOTTOM}"/>${at === lastAt ? label : null}</g>`;
  });
}

/** Marks the levels before and after each change point, labelled with the change unless the host caused it. */
function stepMarks(trend: Trend, { steps }: TrendLine, { x, y }: Scale): readonly Html[] {
  return steps.map((step, i) => {
    const at = Math.round((x(step.last) + x(step.first)) / 2);
    const [before, after] = [steps[i - 1], steps[i + 1]];
    const from = Math.max(at - LEVEL_WIDTH, before === undefined ? LEFT : x(before.first));
    const to = Math.min(at + LEVEL_WIDTH, after === undefined ? WIDTH - RIGHT : x(after.last));
    const kind = stepKind(trend, step);
    const change = formatChange(step.after / step.before);
    const anchor =
      at > WIDTH - RIGHT - LABEL_WIDTH ? `x="${WIDTH - RIGHT}" text-anchor="end"` : `x="${at}" text-anchor="middle"`;
    const top = Math.max(TOP + 8, Math.min(y(step.before), y(step.after)) - 12);
    return html`<g class="step ${kind}"><title>${dayOf(step.first.suiteRun)}: ${change}, ${causeOf(step)}</title><path d="M${from} ${y(step.before)}H${at}V${y(step.after)}H${to}"/>${
      kind === "host" ? null : html`<text ${raw(anchor)} y="${top}">${change}</text>`
    }</g>`;
  });
}

function timeOf({ suiteRun }: TrendPoint): number {
  return Date.parse(suiteRun.startedAt);
}

function interpolate(share: number, from: number, to: number): number {
  return Math.round(from + share * (to - from));
}

/** Round tick values: powers of ten for a wide range, otherwise a few equal steps. */
function valueTicks(low: number, high: number): readonly number[] {
  if (high / low > 8) {
    const powers = Array.from({ length: 40 }, (_, i) => 10 ** (i - 10)).filter(
      (value) => value >= low && value <= high,
    );
    const every = Math.ceil(powers.length / TICKS);
    if (powers.length > 1) return powers.filter((_, i) => i % every === 0);
  }
  const rough = (high - low) / TICKS;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5, 10].find((factor) => factor * power >= rough) ?? 10);
  const first = Math.ceil(low / step);
  return Array.from({ length: Math.floor(high / step) - first + 1 }, (_, i) => (first + i) * step);
}

/** Evenly spaced date labels from the first suite run to the last. */
function timeTicks(from: number, to: number): readonly { readonly share: number; readonly name: string }[] {
  const days = Math.max(1, Math.min(TIME_TICKS, Math.round((to - from) / 86_400_000)));
  return Array.from({ length: days + 1 }, (_, i) => {
    const date = new Date(from + (i / days) * (to - from));
    return { share: i / days, name: `${date.getUTCDate()} ${MONTHS[date.getUTCMonth()]}` };
  });
}
