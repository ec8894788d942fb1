/** The chart of one paired metric: its change against the previous build, with its interval and its limit. */
import { costRevision } from "../../metrics/trends/cost-changes.ts";
import { isSamePin, type LimitPoint } from "../../metrics/trends/open-limits.ts";
import type { PairedTrend } from "../../metrics/trends/paired-trends.ts";
import { changedKeys } from "../../metrics/trends/plan-versions.ts";
import { buildText } from "../../model/build.ts";
import { capitalize } from "../../model/format.ts";
import { type PairedChange, runSubject } from "../../model/suite-run.ts";
import { median } from "../../stats/median.ts";
import type { Html } from "../document/html.ts";
import { plotGroup } from "../plot/figure.ts";
import {
  type IntervalSpan,
  type LimitLine,
  type LinePlot,
  type Mark,
  type PlotSeries,
  type Range,
  seriesColour,
} from "../plot/model.ts";
import { dayOf as dayText } from "../text/dates.ts";
import { metricWords } from "../text/metric-change.ts";
import { certaintyText, changeText, limitText } from "../text/paired-change.ts";
import { planChangeText } from "../text/regression.ts";
import { between, DOTS_MAX, dateAxis, dayOf } from "./date-axis.ts";
import { pointLink, type ReportLinks } from "./links.ts";

/** Beyond half a year of nights, a point's interval is narrower than two pixels. */
export const RUNS_MAX = 180;
/** The room above a limit for its label, as a share of the values' range. */
const LABEL_ROOM = 0.1;

/** A trend with its target's short name, and the marks of its regressions. */
export interface PairedChart extends PairedTrend {
  readonly marks: readonly Mark[];
  /** Whether the latest suite run measured it. */
  readonly isCurrent: boolean;
}

/** A point with its part of the axis, which reaches halfway to its neighbours. */
type Column = LimitPoint & Range;

export function pairedChart(chart: PairedChart, id: string, links: ReportLinks): Html | null {
  const points = chart.points.slice(-RUNS_MAX);
  const edits = points.flatMap((point, i) => editBetween(points[i - 1] ?? point, point) ?? []);
  const axis = dateAxis(id, points, [...edits, ...chart.marks]);
  const columns = points.map((point, i): Column => {
    const [previous, next] = [points[i - 1], points[i + 1]];
    const from = previous === undefined ? axis.from : between(previous, point);
    return { ...point, from, to: next === undefined ? axis.to : between(point, next) };
  });
  const placesOf = (status: PairedChange["status"]) =>
    points.filter(({ change }) => change.status === status).map(placeOf);
  const { change, suiteRun, comparison } = points.at(-1) as LimitPoint;
  const when = chart.isCurrent ? "Latest" : `Last measured ${dayText(suiteRun)}`;
  const colour = seriesColour(0);
  const plot: LinePlot = {
    id,
    title: capitalize(metricWords(chart.metric)),
    caption: `${runSubject(chart)}. ${when}: ${changeText(change)} (${certaintyText(change)})`,
    kind: "lines",
    unit: "ratio",
    log: true,
    tight: true,
    covers: coveredRatios(points.map((point) => point.change)),
    dots: points.length <= DOTS_MAX,
    series: [
      { label: "change", colour, points: lineOf(points) },
      {
        label: "failed",
        isDot: true,
        colour: "var(--invalid)",
        points: placesOf("FAIL").flatMap((place) => [place, [place[0], null] as const]),
      },
    ],
    ...(comparison.costs === undefined && { intervals: { label: "interval", colour, spans: columns.map(spanOf) } }),
    halos: { label: "undecided", colour: "var(--unknown)", points: placesOf("INCONCLUSIVE") },
    links: points.flatMap((point) => pointLink("change", placeOf(point), point.run, links)),
    limits: limitLines(columns),
  };
  return plotGroup(axis, [plot], { compact: true });
}

/** The mark between two points that are not comparable, or null. */
function editBetween(last: LimitPoint, point: LimitPoint): Mark | null {
  const note = (label: string): Mark => ({ at: between(last, point), kind: "note", label });
  if (!isSamePin(last.comparison, point.comparison))
    return note(`previous build changed: ${buildText(point.comparison.pinned.build)}`);
  const { metric } = point.change;
  if (costRevision(last.comparison, metric) !== costRevision(point.comparison, metric)) return note("new method");
  const [before, after] = [last.run.fingerprint, point.run.fingerprint];
  if (before === undefined || after === undefined || before.id === after.id) return null;
  return note(planChangeText(changedKeys(before, after)));
}

function lineOf(points: readonly LimitPoint[]): PlotSeries["points"] {
  return points.flatMap((point, i) => {
    const edit = editBetween(points[i - 1] ?? point, point);
    return edit === null ? [placeOf(point)] : [[edit.at, null] as const, placeOf(point)];
  });
}

function placeOf(point: LimitPoint): readonly [number, number] {
  return [dayOf(point), ratioOf(point.change.change)];
}

/** Rounded to the digits that a tooltip shows, to keep the page small. */
function ratioOf(share: number): number {
  return Number((1 + share).toPrecision(4));
}

function spanOf({ from, to, change }: Column): IntervalSpan {
  const { low, high } = change;
  return {
    from,
    to,
    low: low === null ? null : ratioOf(low),
    high: high === null ? null : ratioOf(high),
    text: certaintyText(change),
  };
}

/**
 * The range of the axis. It has room for the median confidence interval around each point, because the wide interval of
 * one noisy night would flatten the line.
 */
function coveredRatios(changes: readonly PairedChange[]): readonly number[] {
  const widths = changes.flatMap(({ low, high }) =>
    low === null || high === null || low <= -1 ? [] : [(1 + high) / (1 + low)],
  );
  const reach = widths.length === 0 ? 1 : Math.sqrt(median(widths));
  const ratios = changes.flatMap(({ change, limit }) => [(1 + change) / reach, (1 + change) * reach, 1 + limit.share]);
  const [lowest, highest] = [Math.min(1, ...ratios), Math.max(1, ...ratios)];
  return [lowest, highest * (highest / lowest) ** LABEL_ROOM];
}

/** One line for as long as the limit stayed the same. */
function limitLines(columns: readonly Column[]): readonly LimitLine[] {
  const lines: LimitLine[] = [];
  for (const { from, to, change } of columns) {
    const value = ratioOf(change.limit.share);
    const continued = lines.at(-1)?.value === value ? lines.pop() : undefined;
    lines.push({ from: continued?.from ?? from, to, value, label: `limit ${limitText(change.limit)}` });
  }
  return lines;
}
