import type { FaultMetric, RunEvent } from "../model/events.ts";
import { faultSpans } from "./chart-parts.ts";
import { faultMetricLabel } from "./fault-metric-labels.ts";
import { formatDuration, formatFaultFigure, formatMoment } from "./format.ts";
import { type Html, html } from "./html.ts";

/** What each fault was, when, and what it did as far as it was measured; null where there was none. */
export function faultEffects(events: readonly RunEvent[], endNs: number): Html | null {
  const spans = faultSpans(events, endNs);
  if (spans.length === 0) return null;
  return html`<h2 id="faults">What each fault did</h2>
<div class="scroll"><table><thead><tr><th>fault</th><th>from</th><th>lasted</th><th class="text">what it did</th></tr></thead><tbody>
${spans.map(
  ({
    fault,
    start,
    end,
  }) => html`<tr><td>${fault}</td><td>${formatMoment(start * 1e9)}</td><td>${formatDuration((end - start) * 1e9)}</td><td class="text">${effect(fault, events)}</td></tr>
`,
)}</tbody></table></div>`;
}

function effect(fault: string, events: readonly RunEvent[]): Html {
  const own = events.filter((event) => "fault" in event && event.fault === fault);
  const figures = own.flatMap((event) => (event.kind === "fault-measured" ? event.figures : []));
  return html`${own.map((event) => {
    if (event.kind === "fault-injected") return html`${event.description}`;
    return event.kind === "fault-unproven" ? html`<br><b class="worse">not proven: ${event.reason}</b>` : html``;
  })}${figures.length === 0 ? null : html`<br>${figures.map(figureText)}`}`;
}

function figureText(figure: FaultMetric, i: number): Html {
  return html`${i === 0 ? "" : " · "}${faultMetricLabel(figure.name)} <b>${formatFaultFigure(figure)}</b>`;
}
