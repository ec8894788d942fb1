/** Chooses the charts that a run's page opens on: that of a missed threshold, or those that sum up a pass. */

import { isOfApplication, measureOf } from "../../metrics/measures.ts";
import { splitMetricName } from "../../model/metric.ts";
import { OPERATIONS } from "../../model/operations.ts";
import { sourceName } from "../../model/outcome.ts";
import type { Samples } from "../../model/samples.ts";
import { isSide } from "../../model/sides.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { isWorkloadSubject } from "../../model/timings.ts";
import type { Verdict } from "../../model/verdict.ts";
import { keysOf } from "../plot/draw.ts";
import type { Plot } from "../plot/model.ts";
import { appPlotId } from "./app-calls.ts";

const SUMMARY_IDS = ["throughput", "throughput-closed", "latency-p50", "latency"];
const SUMMARY_PLOTS_MAX = 3;
const SUMMARY_HEIGHT = 190;

/** The threshold that is the outcome's first reason. */
function decisiveThreshold({ outcome, thresholds = [] }: Verdict): ThresholdResult | undefined {
  const [reason] = outcome.reasons;
  return reason && thresholds.find(({ text }) => text === sourceName(reason, "threshold"));
}

/** The requests that a page features on each side of the faults, and whether their latency is what matters. */
export interface Featured {
  readonly what: string;
  readonly isLatency: boolean;
}

/** Null unless the decisive threshold is about one side or about the outage of one class, which pooled charts hide. */
export function decisiveOnSides(verdict: Verdict, { overview }: Samples): Featured | null {
  const figure = decisiveThreshold(verdict)?.figure ?? "";
  const { what = "", place } = splitMetricName(figure) ?? {};
  const isOutage = measureOf(figure)?.isOutage && Object.hasOwn(OPERATIONS, what) && overview?.sides !== undefined;
  const isOfSide = isSide(place) && !what.startsWith("watch") && !isWorkloadSubject(what);
  return isOfSide || isOutage ? { what, isLatency: measureOf(figure)?.isLatency === true } : null;
}

/** The one of `plots` that has the decisive threshold's limit, or else a related quantity; undefined if none has. */
export function missedPlot(verdict: Verdict, plots: readonly Plot[]): Plot | undefined {
  const missed = decisiveThreshold(verdict);
  if (missed === undefined) return undefined;
  const drawn = plots.filter((plot) => keysOf(plot).length > 0);
  const limited = drawn.find(
    (plot) => plot.kind === "lines" && plot.limits?.some(({ label }) => label === missed.text),
  );
  if (limited !== undefined) return limited;
  const find = (id: string | undefined): Plot | undefined => drawn.find((plot) => plot.id === id);
  const id = plotIdOf(missed.figure);
  // Runs of 0.5.0 have only the p99 of the lag, and earlier ones have no chart of it.
  return find(id) ?? (id === "watch-lag" ? (find("watch-lag-p99") ?? find("watch-latency")) : undefined);
}

/** Whether the run is a soak test, whose question is what grew. */
export function limitsGrowth({ thresholds = [] }: Verdict): boolean {
  return thresholds.some(({ figure }) => measureOf(figure)?.isGrowth);
}

/** Copies of `plots` for one row: the quantities whose growth has a threshold, then throughput and latency. */
export function summaryPlots({ thresholds = [] }: Verdict, plots: readonly Plot[]): readonly Plot[] {
  const growing = thresholds.flatMap(({ figure }) => (measureOf(figure)?.isGrowth ? plotIdOf(figure) : []));
  return [...new Set([...growing, ...SUMMARY_IDS])]
    .flatMap((id) => plots.filter((plot) => plot.id === id && keysOf(plot).length > 0))
    .slice(0, SUMMARY_PLOTS_MAX)
    .map(({ caption: _, ...plot }) => ({ ...plot, id: `summary-${plot.id}`, height: SUMMARY_HEIGHT }));
}

function plotIdOf(metric: string): string | undefined {
  const { what = "", place, measure = "" } = splitMetricName(metric) ?? {};
  if (isOfApplication(metric)) return appPlotId({ what, measure });
  // The charts of requests have only the operation mix.
  if (isWorkloadSubject(what)) return undefined;
  if (what === "harness") return "harness-memory";
  if (what === "watch-lag" || (what === "watch" && place === "hit")) return "watch-lag";
  if (what === "watch") return measureOf(metric)?.isLatency ? "watch-latency" : "watch-events";
  return measure === "p50" ? "latency-p50" : measureOf(metric)?.chart;
}
