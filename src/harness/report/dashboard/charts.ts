/** The dashboard's trend charts. */

import { methodKey } from "../../metrics/method.ts";
import { changedKeys } from "../../metrics/trends/plan-versions.ts";
import { conditionsOf, type Trend, type TrendLine, type TrendPoint } from "../../metrics/trends/trends.ts";
import { capitalize, formatChange, formatMetric } from "../../model/format.ts";
import { type Html, html } from "../document/html.ts";
import { plotGroup } from "../plot/figure.ts";
import { type LinePlot, type Mark, type PlotSeries, seriesColour } from "../plot/model.ts";
import { MARK, withCaveat } from "../text/indicative.ts";
import { methodChangeText } from "../text/method.ts";
import { metricPhrase } from "../text/metric-change.ts";
import { planChangeText } from "../text/regression.ts";
import { stateNote } from "./change-points.ts";
import { between, DOTS_MAX, dateAxis, dayOf, RECENT_RUNS } from "./date-axis.ts";
import type { OpenRegression } from "./regressions.ts";
import { noiseOf, shortLabel } from "./text.ts";

/** One chart per metric and plan, with a line for each target. */
export function chartsOf(trends: readonly Trend[], plotted: readonly Trend[]): Html {
  const hidden = trends.length - plotted.length;
  const targets = targetsOf(trends);
  const charts = plotted.flatMap((trend) => trendChart(trend, chartId(plotted, trend) as string, targets) ?? []);
  return html`<div class="charts">${charts}</div>
${hidden === 0 ? null : html`<p class="soft">${hidden} more charts are omitted: the same metrics for other plans, and metrics no longer tracked. Select two runs to compare all their metrics.</p>`}`;
}

/** The recent part of a few charts, for the head of a suite. Their ids begin with `id`. Null if there are none. */
export function leadCharts(chosen: readonly Trend[], id: string, targets: readonly string[]): Html | null {
  const charts = chosen
    .map(recentPart)
    .flatMap((trend, i) => trendChart(trend, `${id}-${i + 1}`, targets, { isBrief: true }) ?? []);
  if (charts.length === 0) return null;
  return html`<div class="charts">${charts}</div><p class="legend"><a href="#metrics">All trends</a> <a href="#runs">All runs</a></p>`;
}

function recentPart(trend: Trend): Trend {
  const days = new Set(trend.lines.flatMap(({ points }) => points.map(dayOf)));
  const first = [...days].sort((a, b) => a - b).at(-RECENT_RUNS) ?? -Infinity;
  const lines = trend.lines.map((line) => ({ ...line, points: line.points.filter((point) => dayOf(point) >= first) }));
  return { ...trend, lines: lines.filter(({ points }) => points.length > 0) };
}

/** The id of a trend's chart; null if it is not plotted. */
export function chartId(plotted: readonly Trend[], trend: Trend | undefined): string | null {
  const index = plotted.indexOf(trend as Trend);
  return index < 0 ? null : `chart-${index + 1}`;
}

export function targetsOf(trends: readonly Trend[]): readonly string[] {
  return [...new Set(trends.flatMap(({ lines }) => lines.map(({ target }) => target)))];
}

/** One target's line, with no change point but its unresolved regression. */
export function regressionChart(
  trend: Trend,
  { run, regression }: OpenRegression,
  id: string,
  targets: readonly string[],
): Html | null {
  const { last, first, before, after } = regression;
  const lines = trend.lines.filter(({ target }) => target === run.target).map((line) => ({ ...line, steps: [] }));
  const label = `${formatChange(after / before)}${labelNote(first.suiteRun.label)}`;
  return trendChart({ ...trend, lines }, id, targets, {
    ownMarks: [{ at: between(last, first), kind: "alert", label }],
  });
}

interface ChartOptions {
  readonly ownMarks?: readonly Mark[];
  /** Only marks a latest value that has a caveat, which the same chart further down spells out. */
  readonly isBrief?: boolean;
}

/** A target's place in `targets` gives it the same colour in every chart. */
function trendChart(
  trend: Trend,
  id: string,
  targets: readonly string[],
  { ownMarks = [], isBrief = false }: ChartOptions = {},
): Html | null {
  const { metric, plan, lines } = trend;
  const points = lines.flatMap((line) => line.points);
  // A change of the host's speed moves every line at once.
  const steps = new Map(lines.flatMap(stepMarks).map((mark) => [`${mark.at} ${mark.label}`, mark]));
  const marks = [...editMarks(trend.metric.name, lines), ...steps.values(), ...ownMarks];
  const latest = lines.map(({ target, points }) => {
    const { value = 0, suiteRun, caveat } = points.at(-1) ?? {};
    const text = `${formatMetric({ ...metric, value })}${labelNote(suiteRun?.label)}`;
    return `${target} ${isBrief && caveat !== undefined ? MARK + text : withCaveat(text, caveat)}`;
  });
  const plot: LinePlot = {
    id,
    title: capitalize(metricPhrase(metric.name)),
    caption: `${metric.name} of ${plan}. Latest: ${latest.join(", ")}`,
    kind: "lines",
    unit: metric.unit,
    // A logarithmic scale would omit zeros.
    log: points.every(({ value }) => value > 0),
    tight: true,
    dots: lines.every((line) => line.points.length <= DOTS_MAX),
    series: lines.flatMap((line) => {
      const colour = seriesColour(targets.indexOf(line.target));
      const baselineLabel = lines.length === 1 ? "baseline" : `baseline of ${line.target}`;
      return [
        { label: line.target, colour, points: pointsOf(line) },
        { label: baselineLabel, colour, dashed: true, isReference: true, points: baselineOf(line) },
      ];
    }),
    halos: {
      label: "host speed",
      colour: "var(--unknown)",
      points: lines
        .flatMap((line) => line.points.slice(-DOTS_MAX))
        .filter(({ suiteRun }) => noiseOf(suiteRun) !== "")
        .map(placeOf),
    },
  };
  return plotGroup(dateAxis(id, points, marks), [plot], { compact: true });
}

/** The line is broken wherever the plan, the method or the kind of host changed: those values are not comparable. */
function pointsOf({ points }: TrendLine): PlotSeries["points"] {
  return points.flatMap((point, i) => {
    const last = points[i - 1] ?? point;
    const place = placeOf(point);
    return conditionsOf(last) === conditionsOf(point) ? [place] : [[between(last, point), null] as const, place];
  });
}

function baselineOf({ baseline, points }: TrendLine): PlotSeries["points"] {
  if (baseline === undefined) return [];
  const days = points.map(dayOf).filter((day) => day >= dayOf(baseline));
  return [...days.slice(0, 1), ...days.slice(-1)].map((day) => [day, Number(baseline.value.toPrecision(3))]);
}

/** Rounded to the digits that a tooltip shows, to keep the page small for a year of suite runs. */
function placeOf(point: TrendPoint): readonly [number, number] {
  return [dayOf(point), Number(point.value.toPrecision(3))];
}

/** A note wherever the plan was edited, or the method changed. */
function editMarks(metric: string, lines: readonly TrendLine[]): readonly Mark[] {
  const edits = new Map<number, string>();
  for (const { points } of lines)
    points.slice(1).forEach((point, i) => {
      const last = points[i] as TrendPoint;
      if (last.version.id !== point.version.id)
        edits.set(between(last, point), planChangeText(changedKeys(last.version, point.version)));
      else if (methodKey(last.measured) !== methodKey(point.measured))
        edits.set(between(last, point), methodChangeText(metric, last.measured, point.measured));
    });
  return [...edits].map(([at, label]) => ({ at, kind: "note", label }));
}

/** An alert for each unresolved regression, unless the host caused it, and a note for every other change point. */
function stepMarks({ target, steps }: TrendLine): readonly Mark[] {
  return steps.map((step) => {
    const at = between(step.last, step.first);
    if (step.host?.isCause === true) return { at, kind: "note", label: "host speed" };
    const label = `${formatChange(step.after / step.before)} ${target}${labelNote(step.first.suiteRun.label)}`;
    return { at, kind: step.state === "open" ? "alert" : "note", label: `${label}${stateNote(step)}` };
  });
}

function labelNote(label: string | undefined): string {
  return label === undefined ? "" : ` [${shortLabel(label)}]`;
}
