/** The report's table of faults and their measured effects. */
import type { FaultMetric, RunEvent } from "../model/events.ts";
import type { Samples } from "../model/samples.ts";
import { type FaultSpan, faultSpans } from "./chart-parts.ts";
import { faultMetricLabel } from "./fault-metric-labels.ts";
import { formatDuration, formatFaultMetric, formatTimestamp } from "./format.ts";
import { type Html, html } from "./html.ts";
import { dataTable } from "./table.ts";

/** The name in events.jsonl of the write outage that is measured during a fault. */
const OUTAGE_METRIC = "longest without a write";

/** The table of faults and their measured effects, or null if the run had no fault. */
export function faultEffects(events: readonly RunEvent[], samples: Samples): Html | null {
  const spans = faultSpans(events, samples.durationNs);
  if (spans.length === 0) return null;
  return dataTable(
    [{ title: "fault", kind: "name" }, "start", "duration", { title: "effect", kind: "text" }],
    spans.map((span) => [
      span.fault,
      formatTimestamp(span.start * 1e9),
      formatDuration((span.end - span.start) * 1e9),
      effect(span, events, samples),
    ]),
  );
}

function effect({ fault, start, end }: FaultSpan, events: readonly RunEvent[], { outage }: Samples): Html {
  const own = events.filter((event) => "fault" in event && event.fault === fault);
  // A fault's outage is polled during the run. The longest one is also computed exactly from the history, and the page
  // must not show two values for it.
  const hasLongest = outage !== null && outage.startNs < end * 1e9 && outage.endNs > start * 1e9;
  const metrics = own
    .flatMap((event) => (event.kind === "fault-measured" ? event.figures : []))
    .map((one) => (hasLongest && one.name === OUTAGE_METRIC ? { ...one, value: outage.endNs - outage.startNs } : one));
  return html`${own.map((event) => {
    if (event.kind === "fault-injected") return html`${event.description}`;
    return event.kind === "fault-unproven"
      ? html`<br><b class="worse">could not be verified: ${event.reason}</b>`
      : html``;
  })}${metrics.length === 0 ? null : html`<br>${metrics.map(metricText)}`}`;
}

function metricText(metric: FaultMetric, i: number): Html {
  return html`${i === 0 ? "" : " · "}${faultMetricLabel(metric.name)} <b>${formatFaultMetric(metric)}</b>`;
}
