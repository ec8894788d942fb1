/** The report's table of faults and their measured effects. */
import type { FaultMetric, RunEvent } from "../model/events.ts";
import { faultSpans } from "./chart-parts.ts";
import { faultMetricLabel } from "./fault-metric-labels.ts";
import { formatDuration, formatFaultMetric, formatTimestamp } from "./format.ts";
import { type Html, html } from "./html.ts";

/** The table of faults and their measured effects, or null if the run had no fault. */
export function faultEffects(events: readonly RunEvent[], endNs: number): Html | null {
  const spans = faultSpans(events, endNs);
  if (spans.length === 0) return null;
  return html`<h2 id="faults">Faults</h2>
<div class="scroll"><table><thead><tr><th>fault</th><th>start</th><th>duration</th><th class="text">effect</th></tr></thead><tbody>
${spans.map(
  ({
    fault,
    start,
    end,
  }) => html`<tr><td>${fault}</td><td>${formatTimestamp(start * 1e9)}</td><td>${formatDuration((end - start) * 1e9)}</td><td class="text">${effect(fault, events)}</td></tr>
`,
)}</tbody></table></div>`;
}

function effect(fault: string, events: readonly RunEvent[]): Html {
  const own = events.filter((event) => "fault" in event && event.fault === fault);
  const metrics = own.flatMap((event) => (event.kind === "fault-measured" ? event.figures : []));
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
