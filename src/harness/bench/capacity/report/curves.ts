/** Plots latency against throughput: one plot for each read mode and other request type, one curve for each target. */
import type { Capacity, RateStep, StepLatency } from "../../../model/capacity.ts";
import { splitMetricName } from "../../../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../../model/operations.ts";
import type { Html } from "../../../report/document/html.ts";
import { plotGroup } from "../../../report/plot/figure.ts";
import { type LimitLine, type LinePlot, type PlotSeries, seriesColour } from "../../../report/plot/model.ts";
import { rateText } from "./text.ts";

const HEIGHT = 200;
/** Room to the right of the last point. */
const MARGIN = 1.05;
const MEASURES = [
  { label: "p99", field: "p99Ns", dashed: false },
  { label: "p50", field: "p50Ns", dashed: true },
] as const;

/** The searches must be of different targets. Null if no step has a latency. */
export function latencyCurves(id: string, searches: readonly Capacity[], targets: readonly string[]): Html | null {
  const steps = searches.flatMap((search) => search.steps);
  const to =
    MARGIN *
    Math.max(
      0,
      ...searches.flatMap((search) => [search.rate ?? 0, ...curveOf(search).map(({ throughput }) => throughput)]),
    );
  const plot = (name: OperationClass | "request", title: string): LinePlot => ({
    id: `${id}-${name}`,
    title,
    kind: "lines",
    unit: "ns",
    log: true,
    dots: true,
    height: HEIGHT,
    series: searches.flatMap((search) => seriesOf(search, name, targets.indexOf(search.target))),
    limits: limitsOf(steps, name, to),
  });
  const classes = OPERATION_CLASSES.filter((name) => steps.some((step) => latencyOf(step, name) !== undefined));
  const plots = classes.map((name) => plot(name, OPERATIONS[name].label));
  // The two read modes come first, so that they stand side by side.
  const reads = classes.filter((name) => name.startsWith("get-")).length;
  const all = plot("request", "all requests");
  const marks = searches.flatMap((search) =>
    search.rate === null || search.hasFailed
      ? []
      : { at: search.rate, kind: "note" as const, label: `${search.target} ${rateText(search)}` },
  );
  const axis = { id, unit: "per-second", from: 0, to, title: "throughput of all requests", marks } as const;
  return plotGroup(axis, plots.length > 1 ? plots.toSpliced(reads, 0, all) : [all], { compact: true });
}

/**
 * One step for each rate: of repeated ones, that with the median p99. Overload can lower the throughput again; such
 * steps would make the curve turn back, and are left to the table.
 */
export function curveOf({ steps }: Pick<Capacity, "steps">): readonly RateStep[] {
  const curve: RateStep[] = [];
  for (const rate of new Set(steps.map((step) => step.rate).sort((a, b) => a - b))) {
    const repeats = steps.filter((step) => step.rate === rate).sort((a, b) => tailNs(a) - tailNs(b));
    const step = repeats[Math.floor(repeats.length / 2)] as RateStep;
    if (step.throughput > (curve.at(-1)?.throughput ?? 0)) curve.push(step);
  }
  return curve;
}

function tailNs({ latency }: RateStep): number {
  return latency.p99Ns ?? latency.p50Ns ?? 0;
}

function latencyOf(step: RateStep, name: OperationClass | "request"): StepLatency | undefined {
  return name === "request" ? step.latency : step.classes.find((one) => one.class === name);
}

function seriesOf(search: Capacity, name: OperationClass | "request", colour: number): readonly PlotSeries[] {
  return MEASURES.map(({ label, field, dashed }) => ({
    label: `${search.target} ${label}`,
    colour: seriesColour(colour),
    dashed,
    points: curveOf(search).map(
      (step) => [Math.round(step.throughput), latencyOf(step, name)?.[field] ?? null] as const,
    ),
  }));
}

/** The thresholds on this request type's p50 and p99. */
function limitsOf([step]: readonly RateStep[], name: OperationClass | "request", to: number): readonly LimitLine[] {
  return (step?.thresholds ?? []).flatMap(({ figure, text, limit }) => {
    const { what, place, measure } = splitMetricName(figure) ?? {};
    return what === name && place === undefined && MEASURES.some(({ label }) => label === measure)
      ? { from: 0, to, label: text, value: limit }
      : [];
  });
}
