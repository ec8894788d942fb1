/** The report's table of faults and their measured effects. */
import { withFaultEffects } from "../../history/stored-causes.ts";
import { NEW_LEADER_METRIC, newLeaderAfterNs } from "../../model/election-cause.ts";
import type { FaultMetric, RunEvent } from "../../model/events.ts";
import { type FaultSpan, faultSpans } from "../../model/fault-spans.ts";
import { formatDuration, formatFaultMetric, formatTimestamp } from "../../model/format.ts";
import type { Plan } from "../../model/plan.ts";
import type { Outage, Samples } from "../../model/samples.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, folded } from "../document/table.ts";
import { faultMetricLabel } from "../text/fault-metric-labels.ts";

/** The name in events.jsonl of the write outage that is measured during a fault. */
const OUTAGE_METRIC = "longest without a write";

interface FaultedRun {
  readonly plan: Pick<Plan, "faults">;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
}

/** The table of faults and their measured effects, or null if the run had no fault. */
export function faultEffects({ plan, events, samples }: FaultedRun): Html | null {
  const spans = faultSpans(events);
  if (spans.length === 0) return null;
  const rows = spans.map((span) => [
    span.name,
    formatTimestamp(span.fromNs),
    formatDuration((span.toNs ?? samples.durationNs) - span.fromNs),
    effect(span.name, { plan, events }, outageDuring(span, samples)),
  ]);
  const table = folded(rows, 12, "faults", (some) =>
    dataTable([{ title: "fault", kind: "name" }, "start", "duration", { title: "effect", kind: "text" }], some),
  );
  return html`<div class="effects">${table}</div>`;
}

/** The fault's write outage according to the history. For earlier releases, only the run's longest is known. */
function outageDuring({ name, fromNs, toNs }: FaultSpan, { overview, outage }: Samples): Outage | null {
  const own = overview?.faultOutages.find((one) => one.fault === name);
  return own ?? (outage !== null && outage.startNs < (toNs ?? Infinity) && outage.endNs > fromNs ? outage : null);
}

function effect(fault: string, { plan, events }: Omit<FaultedRun, "samples">, outage: Outage | null): Html {
  const own = events.filter((event) => "fault" in event && event.fault === fault);
  // Earlier releases credited a new leader to every fault that was active.
  const elected = (): boolean => newLeaderAfterNs(fault, withFaultEffects(events, plan.faults)) !== null;
  // The outage that was polled during the run is less exact, and would be a second value for the same quantity.
  const metrics = own
    .flatMap((event) => (event.kind === "fault-measured" ? event.figures : []))
    .filter(({ name }) => name !== NEW_LEADER_METRIC || elected())
    .map((one) =>
      outage !== null && one.name === OUTAGE_METRIC
        ? { ...one, name: "longest write outage", value: outage.endNs - outage.startNs }
        : one,
    );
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
