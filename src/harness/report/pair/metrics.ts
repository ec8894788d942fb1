/** The pair report's table that compares the metrics of two runs. */
import { metricsOf } from "../../metrics/metrics.ts";
import { type Metric, type MetricName, splitMetricName } from "../../model/metric.ts";
import { OPERATIONS } from "../../model/operations.ts";
import { changeKind, formatChange, formatMetric, NO_VALUE } from "../format.ts";
import { type Html, html } from "../html.ts";
import type { Pair } from "./runs.ts";

/** The column heading of each measure, in display order. */
const MEASURES: Readonly<Record<string, string>> = {
  throughput: "ok/s",
  p50: "p50",
  p99: "p99",
  "p99.9": "p99.9",
  max: "max",
  errors: "error rate",
  outage: "outage",
  staleness: "staleness",
  cpu: "CPU/request",
  memory: "memory",
};

/** One request type in one interval, with each measure's metric in runs A and B; null if a run lacks it. */
interface Row {
  readonly what: string;
  readonly where: string;
  readonly cells: Map<string, [Metric | null, Metric | null]>;
}

/** Every metric of either run, with a row per interval and request type. Each cell shows the change and both values. */
export function metricsTable(pair: Pair): Html {
  const rows = rowsOf(pair);
  const measures = Object.keys(MEASURES).filter((measure) => rows.some(({ cells }) => cells.has(measure)));
  if (rows.length === 0) return html`<p>Neither run measured anything.</p>`;
  return html`<p>Each cell shows the change from A to B, and both values. Changes over 10 % are coloured. These are single runs, so a difference
may be noise; <code>faultline compare</code> tests for significance.</p>
<div class="scroll"><table class="pairs"><thead><tr><th class="name">interval</th><th class="name">request</th>${measures.map((measure) => html`<th>${MEASURES[measure] as string}</th>`)}</tr></thead><tbody>
${rows.map(
  ({ what, where, cells }, i) =>
    html`<tr class="${rows[i - 1]?.where === where ? "" : "group"}"><td>${rows[i - 1]?.where === where ? null : where}</td><td class="name">${labelOf(what)}</td>${measures.map((measure) => cell(cells.get(measure)))}</tr>
`,
)}</tbody></table></div>`;
}

function rowsOf(pair: Pair): readonly Row[] {
  const rows = new Map<string, Row>();
  pair.forEach(({ samples, verdict }, side) => {
    for (const metric of metricsOf(samples, verdict)) {
      const { what, where, measure } = splitMetricName(metric.name) as MetricName;
      const key = `${what}.${where}`;
      const row = rows.get(key) ?? { what, where, cells: new Map() };
      rows.set(key, row);
      const both = row.cells.get(measure) ?? [null, null];
      row.cells.set(measure, both);
      both[side] = metric;
    }
  });
  // Group the rows by interval, so that those which only B has do not end up at the bottom.
  const intervals = [...new Set([...rows.values()].map(({ where }) => where))];
  return intervals.flatMap((interval) => [...rows.values()].filter(({ where }) => where === interval));
}

function labelOf(what: string): string {
  if (what === "watch") return "watch delivery";
  if (what === "watch-lag") return "watch lag";
  if (what === "member") return "largest member";
  if (what === "request") return "all";
  return what in OPERATIONS ? OPERATIONS[what as keyof typeof OPERATIONS].label : what;
}

function cell(both: readonly [Metric | null, Metric | null] | undefined): Html {
  if (both === undefined) return html`<td></td>`;
  const [a, b] = both;
  const values = valuesText(both.map((metric) => (metric === null ? NO_VALUE : formatMetric(metric))));
  if (a === null || b === null || a.value === b.value) return html`<td class="soft">${values}</td>`;
  const ratio = b.value / a.value;
  return html`<td><b class="${changeKind(ratio, a.better)}">${formatChange(ratio)}</b><br><span class="soft">${values}</span></td>`;
}

/** Both values, with a shared unit written once: "8.37 → 15.0 ms". */
function valuesText(values: readonly string[]): string {
  const [a, b] = values as [string, string];
  if (a === b) return a;
  const unit = /[^\d.,]*$/;
  return `${unit.exec(a)?.[0] === unit.exec(b)?.[0] ? a.replace(unit, "") : a} → ${b}`;
}
