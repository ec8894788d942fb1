/** The dashboard's trend charts. */

import { methodKey } from "../../metrics/method.ts";
import { changedKeys } from "../../metrics/trends/plan-versions.ts";
import {
  conditionsOf,
  type Trend,
  type TrendLine,
  type TrendPoint,
  trackedValue,
} from "../../metrics/trends/trends.ts";
import { capitalize, formatChange, formatMetric } from "../../model/format.ts";
import type { Html } from "../document/html.ts";
import { plotGroup } from "../plot/figure.ts";
import { type LinePlot, type Mark, type PlotSeries, seriesColour } from "../plot/model.ts";
import { caveatClauses, STALLED_CLAUSE } from "../text/baselines.ts";
import { MARK } from "../text/indicative.ts";
import { methodChangeText } from "../text/method.ts";
import { metricPhrase } from "../text/metric-change.ts";
import { planChangeText } from "../text/regression.ts";
import { stateNote } from "./change-points.ts";
import { between, DOTS_MAX, dateAxis, dayOf } from "./date-axis.ts";
import { pointLink, type ReportLinks } from "./links.ts";
import { noiseOf, shortLabel } from "./text.ts";

/** The id of a trend's chart; null if it is not plotted. */
export function chartId(plotted: readonly Trend[], trend: Trend | undefined): string | null {
  const index = plotted.indexOf(trend as Trend);
  return index < 0 ? null : `chart-${index + 1}`;
}

export function targetsOf(trends: readonly Trend[]): readonly string[] {
  return [...new Set(trends.flatMap(({ lines }) => lines.map(({ target }) => target)))];
}

/** One metric of one plan, with a line for each target. A target's place in `targets` gives it its colour. */
export function trendChart(trend: Trend, id: string, targets: readonly string[], links: ReportLinks): Html | null {
  const { metric, plan, lines } = trend;
  const points = lines.flatMap((line) => [...line.points, ...line.stalled]);
  // A change of the host's speed moves every line at once.
  const steps = new Map(lines.flatMap(stepMarks).map((mark) => [`${mark.at} ${mark.label}`, mark]));
  const marks = [...editMarks(trend.metric.name, lines), ...steps.values()];
  const stalledLabel = (target: string): string => (lines.length === 1 ? "host stalled" : `${target}, host stalled`);
  const markedLabel = (target: string): string => `${lines.length === 1 ? "" : `${target}, `}${MARK} may be distorted`;
  const plot: LinePlot = {
    id,
    title: capitalize(metricPhrase(metric.name)),
    caption: `${metric.name} of ${plan}. ${latestText(lines)}`,
    kind: "lines",
    unit: metric.unit,
    // A logarithmic scale would omit zeros.
    log: points.every(({ value }) => value > 0),
    tight: true,
    dots: lines.every((line) => line.points.length <= DOTS_MAX),
    series: lines.flatMap((line): readonly PlotSeries[] => {
      const colour = seriesColour(targets.indexOf(line.target));
      const baselineLabel = `${line.baseline?.isMarked ? MARK : ""}baseline${lines.length === 1 ? "" : ` of ${line.target}`}`;
      return [
        { label: line.target, colour, points: pointsOf(line) },
        { label: baselineLabel, colour, dashed: true, isReference: true, points: baselineOf(line) },
        dotsOf(markedLabel(line.target), markedOf(line)),
        dotsOf(stalledLabel(line.target), line.stalled),
      ].filter(({ points }) => points.length > 0);
    }),
    links: lines.flatMap(({ target, points, stalled }) => [
      ...points.flatMap((point) => pointLink(target, placeOf(point), point.run, links)),
      ...stalled.flatMap((point) => pointLink(stalledLabel(target), placeOf(point), point.run, links)),
    ]),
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

function dotsOf(label: string, points: readonly TrendPoint[]): PlotSeries {
  const apart = points.flatMap((point) => [placeOf(point), [dayOf(point), null] as const]);
  return { label, colour: "var(--unknown)", isDot: true, points: apart };
}

/** The recent points of a line that have a caveat. */
function markedOf({ points }: TrendLine): readonly TrendPoint[] {
  return points.slice(-DOTS_MAX).filter(({ measured }) => trackedValue(measured).isMarked);
}

/** Each line's latest value, and what may have distorted those values. */
function latestText(lines: readonly TrendLine[]): string {
  const latest = lines.flatMap(({ target, points, stalled }) => {
    const [point] = [...points.slice(-1), ...stalled.slice(-1)].toSorted((a, b) => dayOf(b) - dayOf(a));
    if (point === undefined) return [];
    const caveats = stalled.includes(point) ? [STALLED_CLAUSE] : caveatClauses(point.measured);
    const value = `${caveats.length === 0 ? "" : MARK}${formatMetric(point.measured)}`;
    return { text: `${target} ${value}${labelNote(point.suiteRun.label)}`, caveats };
  });
  const caveats = [...new Set(latest.flatMap((one) => one.caveats))];
  const note = caveats.length === 0 ? "" : ` (${MARK} ${caveats.join("; ")})`;
  return `Latest: ${latest.map(({ text }) => text).join(", ")}${note}`;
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
