/** The report's table of faults and their measured effects. */
import { mean } from "../../../base/sum.ts";
import { ElectionCauses, NEW_LEADER_METRIC } from "../../model/election-cause.ts";
import type { FaultMetric, RunEvent } from "../../model/events.ts";
import { type FaultSpan, faultSpans } from "../../model/fault-spans.ts";
import { formatCount, formatDuration, formatFaultMetric, formatTimestamp } from "../../model/format.ts";
import type { Outage, Samples } from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, folded } from "../document/table.ts";
import { faultMetricLabel } from "../text/fault-metric-labels.ts";
import { omissionNote, SHOWN_MAX } from "./abridge.ts";

/** The name in events.jsonl of the write outage that is measured during a fault. */
const OUTAGE_METRIC = "longest without a write";

/** The table of faults and their measured effects, or null if the run had no fault. */
export function faultEffects({ events, samples }: StoredRun): Html | null {
  const faults = [...Map.groupBy(faultSpans(events), ({ name }) => name).values()];
  if (faults.length === 0) return null;
  const causes = new ElectionCauses(events);
  const rows = faults.slice(0, SHOWN_MAX).map((spans) => {
    const first = spans[0] as FaultSpan;
    const duration = formatDuration(mean(spans.map(({ fromNs, toNs }) => (toNs ?? samples.durationNs) - fromNs)));
    return [
      first.name,
      formatTimestamp(first.fromNs),
      spans.length === 1 ? duration : `${formatCount(spans.length)} × ${duration}`,
      effect(first.name, events, causes, outageDuring(first, samples)),
    ];
  });
  const table = folded(rows, 12, "faults", (some) =>
    dataTable([{ title: "fault", kind: "name" }, "start", "duration", { title: "effect", kind: "text" }], some),
  );
  return html`<div class="effects">${omissionNote(rows, faults, "faults")}${table}</div>`;
}

/** The fault's write outage according to the history, or else the run's longest if they overlap. */
function outageDuring({ name, fromNs, toNs }: FaultSpan, { overview, outage }: Samples): Outage | null {
  const own = overview?.faultOutages.find((one) => one.fault === name);
  return own ?? (outage !== null && outage.startNs < (toNs ?? Infinity) && outage.endNs > fromNs ? outage : null);
}

function effect(fault: string, events: readonly RunEvent[], causes: ElectionCauses, outage: Outage | null): Html {
  const own = events.filter((event) => "fault" in event && event.fault === fault);
  const injections = own.filter((event) => event.kind === "fault-injected");
  const isRepeated = injections.length > 1;
  // Of the faults that have measured a new leader, only the one that caused it shows it.
  const elected = (): boolean => isRepeated || causes.newLeaderAfterNs(fault) !== null;
  // The outage that was polled during the run is less exact, and would be a second value for the same quantity.
  const measured = own.flatMap((event) => (event.kind === "fault-measured" ? event.figures : []));
  const metrics = [...Map.groupBy(measured, ({ name }) => name).values()]
    .map((same) => same.reduce((largest, metric) => (metric.value > largest.value ? metric : largest)))
    .filter(({ name }) => name !== NEW_LEADER_METRIC || elected())
    .map((one) => (outage !== null && one.name === OUTAGE_METRIC ? outageMetric(outage) : one));
  // A fault that begins while the load is idle polls no outage, although the load may start before its heal.
  if (outage !== null && measured.every(({ name }) => name !== OUTAGE_METRIC)) metrics.push(outageMetric(outage));
  const unverified = own.filter((event) => event.kind === "fault-unproven");
  const times = isRepeated ? ` (${formatCount(unverified.length)} ×)` : "";
  return html`${[
    html`${isRepeated ? "first: " : ""}${injections[0]?.description ?? null}`,
    ...unverified
      .slice(0, 1)
      .map(({ reason }) => html`<br><b class="worse">could not be verified${times}: ${reason}</b>`),
    ...own
      .filter((event) => event.kind === "fault-unhealed")
      .map(({ reason }) => html`<br><b class="worse">could not be healed: ${reason}</b>`),
    ...(metrics.length === 0 ? [] : [html`<br>${isRepeated ? "at most: " : ""}${metrics.map(metricText)}`]),
  ]}`;
}

function outageMetric({ startNs, endNs }: Outage): FaultMetric {
  return { name: "longest write outage", value: endNs - startNs, unit: "ns" };
}

function metricText(metric: FaultMetric, i: number): Html {
  return html`${i === 0 ? "" : " · "}${faultMetricLabel(metric.name)} <b>${formatFaultMetric(metric)}</b>`;
}
