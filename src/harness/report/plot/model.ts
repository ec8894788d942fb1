/**
 * Plots as data. `plotGroup` (figure.ts) turns them into HTML, and the page's script redraws them with the same code
 * when the reader zooms. Values are in the base unit of their `Unit`; colours are CSS, such as `seriesColour(0)`.
 *
 *   plotGroup(timeAxis(run), [{ id: "memory", title: "Memory", kind: "lines", unit: "bytes", series }])
 */
import type { MetricUnit } from "../../model/metric.ts";

/** A `ratio` is shown as a change: 1.1 is "+10 %". */
export type Unit = MetricUnit | "ratio";

/** The horizontal axis. All plots on a page whose axes have the same `id` share one zoom and one cursor. */
export interface Axis {
  readonly id: string;
  /** `time` is nanoseconds since the start of the run, and `date` is days since 1970 in UTC. */
  readonly unit: Unit | "time" | "date";
  readonly from: number;
  readonly to: number;
  /** A logarithmic scale, which needs `from` above 0. */
  readonly log?: boolean;
  /** Shown under the axis, if the unit does not explain it. */
  readonly title?: string;
  /** The range that is shown first. Default: all. */
  readonly initial?: Range;
  /** The Unix time of the 0 of a `time` axis. With it, the reader can switch to wall-clock time. */
  readonly epochMs?: number | undefined;
  /** What the tooltip calls single values of the axis, such as the build that was tested on a date. */
  readonly names?: readonly (readonly [at: number, name: string])[];
  readonly bands?: readonly Band[];
  readonly marks?: readonly Mark[];
}

export interface Range {
  readonly from: number;
  readonly to: number;
}

/** A shaded and labelled range behind every plot: a fault. */
export interface Band extends Range {
  readonly label: string;
}

/** A vertical line through every plot. */
export interface Mark {
  readonly at: number;
  /** The end of an alert that lasts, which is shaded from `at` on. */
  readonly until?: number;
  /** A `note`, such as a leader change, is dashed. An `alert`, such as a violation or a crash, is red. */
  readonly kind: "note" | "alert";
  readonly label: string;
  /** The id of the element that an alert links to. */
  readonly target?: string;
}

export type Plot = LinePlot | BarPlot | HeatPlot | LanePlot;

interface Titled {
  /** The id of the `<figure>`. */
  readonly id: string;
  readonly title: string;
  readonly caption?: string;
}

/** A colour and its name, for a legend. */
export interface LegendKey {
  readonly label: string;
  readonly colour: string;
  readonly dashed?: boolean;
  /** For a series of separate points, which has no line. */
  readonly isDot?: boolean;
}

/** Lines over a vertical axis that fits the visible values. */
export interface LinePlot extends Titled {
  readonly kind: "lines";
  readonly unit: Unit;
  /** A logarithmic scale, which omits values of 0. */
  readonly log?: boolean;
  /** Fits a logarithmic scale closely to the values instead of to powers of ten, so that small changes show. */
  readonly tight?: boolean;
  /** Values that the vertical axis always covers, so that adjacent plots can share a scale. */
  readonly covers?: readonly number[];
  /** Higher values do not extend the vertical axis, so their line leaves the plot, at an arrow. Default: none. */
  readonly ceiling?: number;
  /** In pixels. Default: 150. */
  readonly height?: number;
  /** Whether to draw a dot at each point, for a few separate measurements. */
  readonly dots?: boolean;
  readonly series: readonly PlotSeries[];
  /** A halo behind those points of the series that deserve less trust, in any order. */
  readonly halos?: LegendKey & { readonly points: readonly (readonly [x: number, y: number])[] };
  /** The points that open a page. Only the page's script draws their links, which would enlarge the static plot. */
  readonly links?: readonly PointLink[];
  readonly limits?: readonly LimitLine[];
  /** The confidence intervals of a plot's only line, as a band behind it. They do not extend the vertical axis. */
  readonly intervals?: LegendKey & { readonly spans: readonly IntervalSpan[] };
}

export interface PointLink {
  /** The label of the point's series. */
  readonly series: string;
  readonly at: readonly [x: number, y: number];
  readonly href: string;
}

/** The interval of the point within this range. A null end is unbounded. */
export interface IntervalSpan extends Range {
  readonly low: number | null;
  readonly high: number | null;
  /** For the tooltip. */
  readonly text: string;
}

export interface PlotSeries extends LegendKey {
  /** In ascending order of x. A null breaks the line. */
  readonly points: readonly (readonly [x: number, y: number | null])[];
  /** A level to compare with, such as a baseline. Its points are no measurements, and get no dots. */
  readonly isReference?: boolean;
}

/** A horizontal line over a range of the axis: a threshold. */
export interface LimitLine extends Range {
  readonly label: string;
  readonly value: number;
}

/** Stacked bars. */
export interface BarPlot extends Titled {
  readonly kind: "bars";
  readonly unit: Unit;
  readonly keys: readonly LegendKey[];
  /** Each column has one value per key. */
  readonly columns: readonly (Range & { readonly values: readonly number[] })[];
}

/** A heat map on a logarithmic scale. A cell's shade is its share of its column. */
export interface HeatPlot extends Titled {
  readonly kind: "heat";
  readonly unit: Unit;
  /** Row i covers [edges[i], edges[i + 1]). */
  readonly edges: readonly number[];
  /** Each column has one count per row. `errors` have no value, and get a row of their own. */
  readonly columns: readonly (Range & { readonly counts: readonly number[]; readonly errors: number })[];
}

/** Labelled bars in lanes: phases, roles, a client's operations. */
export interface LanePlot extends Titled {
  readonly kind: "lanes";
  /** The lanes themselves show the axis's bands and notes, which therefore get no labels above them. */
  readonly explainsAxis?: boolean;
  readonly keys: readonly LegendKey[];
  readonly lanes: readonly Lane[];
}

/** Lanes with the keys that their spans refer to. */
export type LaneSet = Pick<LanePlot, "keys" | "lanes">;

export interface Lane {
  readonly label: string;
  /** What becomes of a span's label that is longer than its bar. Default: it is left to the tooltip. */
  readonly longLabels?: "overflow" | "clip";
  /** Each row's spans in ascending order of `from`. Those that overlap in the view are stacked. */
  readonly rows: readonly (readonly PlotSpan[])[];
}

export interface PlotSpan extends Range {
  /** An index into the plot's `keys`. */
  readonly key: number;
  /** Shown in the bar, and in the tooltip. */
  readonly label: string;
  /** A further line for the tooltip. */
  readonly detail?: string;
  /** One or two characters that are shown however narrow the bar is. */
  readonly badge?: string;
}

/** What the page's script needs to redraw one `plotGroup`. */
export interface PlotData {
  readonly axis: Axis;
  readonly plots: readonly Plot[];
}

const SERIES_COLOURS = 7;

/** The colour of the i-th member, or of any other series without a colour of its own. */
export function seriesColour(i: number): string {
  return `var(--series-${i % SERIES_COLOURS})`;
}
