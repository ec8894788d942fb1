/** The charts and tables of the applications' calls and views. */

import { agesIn } from "../../apps/metrics/waits.ts";
import { APP_MEASURES, type AppMeasureName } from "../../metrics/app-measures.ts";
import { type AppSummary, CALL_ERRORS, type CallBucket, type CallError } from "../../model/app-samples.ts";
import type { MetricName } from "../../model/metric.ts";
import type { Samples } from "../../model/samples.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, folded } from "../document/table.ts";
import { type LinePlot, type Plot, type PlotSeries, seriesColour } from "../plot/model.ts";
import { APP_TABLE_LEGEND, appTables } from "../text/app-table.ts";
import { rounded } from "./request-plots.ts";

const ERROR_LABELS: Readonly<Record<CallError, string>> = {
  unserved: "the store could not serve it",
  timeout: "timed out",
  disconnected: "its connection ended",
  unauthenticated: "its login was refused",
};
const ROWS_OPEN = 8;

/** The id of the chart that shows an application's metric. Undefined if only the timeline does. */
export function appPlotId({ what, measure }: Pick<MetricName, "what" | "measure">): string | undefined {
  const { chart } = APP_MEASURES[measure as AppMeasureName] ?? {};
  return chart && `app-${what}-${chart}`;
}

/** A chart that would show nothing has no keys, so that `plotGroup` leaves it out. */
export function appPlots({ applications = [] }: Samples): readonly Plot[] {
  return applications.flatMap((summary) => [callsPlot(summary), ...waitPlots(summary), latencyPlot(summary)]);
}

function callsPlot({ app, buckets }: AppSummary): Plot {
  const errorKeys = CALL_ERRORS.map((error, i) => ({ label: ERROR_LABELS[error], colour: `var(--error-${i})` }));
  return {
    id: appPlotId({ what: app, measure: "call-errors" }) as string,
    title: `Calls of ${app}`,
    caption: "Of all instances, when they ended. Each retry is a call.",
    kind: "bars",
    unit: "per-second",
    keys: [{ label: "succeeded", colour: "var(--valid)" }, ...errorKeys],
    columns: buckets
      .map(({ startNs, endNs, ok, errors }) => ({
        from: startNs,
        to: endNs,
        values: [ok, ...CALL_ERRORS.map((error) => errors[error] ?? 0)].map((count) =>
          rounded((count * 1e9) / (endNs - startNs)),
        ),
      }))
      .filter(({ values }) => values.some((value) => value > 0)),
  };
}

function waitPlots({ app, buckets, periods }: AppSummary): readonly LinePlot[] {
  const linesOf = (agesOf: (own: (typeof periods)[number]) => readonly number[] | undefined): readonly PlotSeries[] =>
    periods.flatMap((own, i) => {
      const agesNs = agesOf(own);
      if (agesNs === undefined) return [];
      return { label: own.instance, colour: seriesColour(i), points: pointsOf(buckets, (_, at) => agesNs[at] ?? null) };
    });
  const hasOutage = periods.some(({ outages }) => outages.length > 0);
  const shared = { kind: "lines", unit: "ns", height: 120 } as const;
  return [
    {
      ...shared,
      id: appPlotId({ what: app, measure: "call-outage" }) as string,
      title: `Outages of ${app}`,
      caption: "The time without a success while an instance had calls unanswered or failing, if it reached 1 s.",
      series: hasOutage ? linesOf(({ outages }) => agesIn(buckets, outages)) : [],
    },
    {
      ...shared,
      id: appPlotId({ what: app, measure: "view-lag" }) as string,
      title: `View lag of ${app}`,
      caption: "The age of the oldest change that each instance had not yet shown.",
      series: linesOf(({ lagsNs }) => lagsNs),
    },
  ];
}

function latencyPlot({ app, buckets }: AppSummary): LinePlot {
  const line = (label: "p50" | "p99", i: number): PlotSeries => ({
    label,
    colour: seriesColour(i),
    points: pointsOf(buckets, (bucket) => bucket[`${label}Ns`]),
  });
  return {
    id: appPlotId({ what: app, measure: "call-p99" }) as string,
    title: `Call latency of ${app}`,
    caption: "Of the successful calls, when they ended.",
    kind: "lines",
    unit: "ns",
    log: true,
    height: 120,
    // An application that only renews a lease has too few calls for a line.
    dots: buckets.filter(({ ok }) => ok > 0).length < buckets.length / 2,
    series: buckets.some(({ ok }) => ok > 0) ? [line("p50", 0), line("p99", 1)] : [],
  };
}

function pointsOf(
  buckets: readonly CallBucket[],
  read: (bucket: CallBucket, index: number) => number | null,
): PlotSeries["points"] {
  return buckets.map((bucket, i) => {
    const value = read(bucket, i);
    return [(bucket.startNs + bucket.endNs) / 2, value === null ? null : rounded(value)];
  });
}

/** A table for each application, whose columns are titled with their measures. Null if there is none. */
export function appMetrics(samples: Samples): Html | null {
  const tables = appTables(samples);
  const [first] = tables;
  if (first === undefined) return null;
  const parts = tables.map(({ app, columns, rows, remarks }) => {
    const titles = [{ title: app, kind: "name" } as const, ...columns.map(({ measure }) => measure)];
    const remark = remarks.length === 0 ? null : html`<p class="caveat">${remarks.join(" ")}</p>`;
    return html`<div class="after">${folded(rows, ROWS_OPEN, "intervals", (some) => dataTable(titles, some))}${remark}</div>`;
  });
  const example = `${first.app}.${first.rows[0]?.[0]}.${first.columns[0]?.measure}`;
  return html`${parts}<p class="soft after">A threshold can limit each value, such as <code>${example}</code>. ${APP_TABLE_LEGEND}</p>`;
}
