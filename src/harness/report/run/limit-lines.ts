/**
 * Draws the limits of thresholds that were not met. A limit is drawn only on a chart of the same quantity, and over the
 * time that it applies to: on a chart of the p99, the limit of a p95 would seem to be exceeded where it was not.
 */
import { conditionOf, type Interval, measuredIntervals, type Span } from "../../metrics/intervals.ts";
import { HEALTHY, type MetricName, OPEN_LOOP, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import { OPERATIONS } from "../../model/operations.ts";
import type { StoredRun } from "../../model/stored-run.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { LinePlot, Plot } from "../plot/model.ts";
import { appPlotId } from "./app-calls.ts";

/** The limit of an interval that recurs more often is drawn once, from the first time to the last. */
const LIMIT_LINES_MAX = 20;

/** Returns a function that adds its limits to a chart of the run. */
export function limitDrawer(run: StoredRun & { readonly verdict: Verdict }): (plot: Plot) => Plot {
  const all = measuredIntervals(run.plan.phases, run.events, run.samples.durationNs);
  const unmet = (run.verdict.thresholds ?? []).filter(({ verdict }) => verdict !== "met");
  return (plot) => {
    if (plot.kind !== "lines") return plot;
    const limits = unmet.flatMap(({ figure, text, limit }) => {
      const metric = splitMetricName(figure);
      if (metric === null) return [];
      const intervals = intervalsNamed(metric.where, all, run);
      if (!showsMetric(plot, metric, intervals)) return [];
      return spansOf(intervals, all).map(({ startNs, endNs }) => ({
        from: startNs,
        to: endNs,
        label: text,
        value: limit,
      }));
    });
    return limits.length === 0 ? plot : { ...plot, limits };
  };
}

function showsMetric({ id, series }: LinePlot, metric: MetricName, intervals: readonly Interval[]): boolean {
  const { what, place, where, measure } = metric;
  // A member's threshold needs that member's own line.
  if (place !== undefined && !series.some(({ label }) => label === place)) return false;
  if (id === appPlotId(metric)) return true;
  const isClass = Object.hasOwn(OPERATIONS, what);
  const isOfRequests = isClass || what === "request";
  // No line has the sum of several classes.
  const isRate = measure === "throughput" && (isClass || (isOfRequests && series.length === 1));
  switch (id) {
    case "latency-p50":
      return isOfRequests && measure === "p50";
    case "latency":
      return isOfRequests && measure === "p99";
    case `error-rate-${what}`:
      return measure === "errors";
    case "throughput":
      return isRate && intervals.every(isOpenLoop);
    case "throughput-closed":
      return isRate && !intervals.some(isOpenLoop);
    case "watch-latency-p50":
      return what === "watch" && measure === "p50";
    case "watch-latency":
      return what === "watch" && measure === "p99";
    case "watch-lag-p99":
      return what === "watch-lag" && measure === "p99";
    case "watch-lag":
      // A put counts in the interval in which it was sent, but may reach its highest age in a later one.
      return what === "watch-lag" && measure === "max" && (where === WHOLE_RUN || where === OPEN_LOOP);
    case "server-memory":
      return what === "member" && measure === "memory";
    case "server-database":
      return what === "member" && measure === "db-size";
    default:
      return false;
  }
}

function intervalsNamed(where: string, all: readonly Interval[], { events }: StoredRun): readonly Interval[] {
  const own = all.filter(({ name }) => name === where);
  if (own.length > 0) return own;
  if (where === WHOLE_RUN) return all;
  const open = all.filter(isOpenLoop);
  if (where === OPEN_LOOP) return open;
  // A run does not store when each recovery ended, so only the time before the first fault is certain to count.
  return where === HEALTHY ? open.filter((interval) => conditionOf(interval, events) === "healthy") : [];
}

function isOpenLoop({ phase }: Interval): boolean {
  return phase.loop.kind === "open";
}

/** Joins the intervals that follow each other in `all`. */
function spansOf(intervals: readonly Interval[], all: readonly Interval[]): readonly Span[] {
  const chosen = new Set<Interval | undefined>(intervals);
  const firsts = all.filter((interval, i) => chosen.has(interval) && !chosen.has(all[i - 1]));
  const lasts = all.filter((interval, i) => chosen.has(interval) && !chosen.has(all[i + 1]));
  if (firsts.length > LIMIT_LINES_MAX)
    return [{ startNs: (firsts[0] as Interval).startNs, endNs: (lasts.at(-1) as Interval).endNs }];
  return firsts.map(({ startNs }, i) => ({ startNs, endNs: (lasts[i] as Interval).endNs }));
}
