import { metricsOf } from "../../metrics/metrics.ts";
import { type Metric, type MetricName, splitMetricName } from "../../model/metric.ts";
import { OPERATIONS } from "../../model/operations.ts";
import { changeKind, formatChange, formatFigure, WITHHELD } from "../format.ts";
import { type Html, html } from "../html.ts";
import type { Pair } from "./runs.ts";

/** Columns, in the order in which people ask: how much, how fast, how badly. */
const MEASURES: Readonly<Record<string, string>> = {
  throughput: "ok/s",
  p50: "p50",
  p99: "p99",
  "p99.9": "p99.9",
  max: "max",
  errors: "error rate",
  outage: "outage",
  staleness: "staleness",
  cpu: "CPU each",
  memory: "memory",
};

/** What was asked, when, and each measure of it in both runs: null where one has none. */
interface Row {
  readonly what: string;
  readonly where: string;
  readonly cells: Map<string, [Metric | null, Metric | null]>;
}

/** Every figure that either run has: a row for each kind of request in each stretch of time, A, B and by how much they differ. */
export function figuresTable(pair: Pair): Html {
  const rows = rowsOf(pair);
  const measures = Object.keys(MEASURES).filter((measure) => rows.some(({ cells }) => cells.has(measure)));
  if (rows.length === 0) return html`<p>Neither run measured anything.</p>`;
  return html`<p>How much B differs from A, and both values below it. Differences of more than a tenth are coloured. These are single runs: what
they differ by may be chance.</p>
<div class="scroll"><table class="pairs"><thead><tr><th class="name">time</th><th class="name">request</th>${measures.map((measure) => html`<th>${MEASURES[measure] as string}</th>`)}</tr></thead><tbody>
${rows.map(
  ({ what, where, cells }, i) =>
    html`<tr class="${rows[i - 1]?.where === where ? "" : "group"}"><td>${rows[i - 1]?.where === where ? null : where}</td><td class="name">${labelOf(what)}</td>${measures.map((measure) => cell(cells.get(measure)))}</tr>
`,
)}</tbody></table></div>`;
}

function rowsOf(pair: Pair): readonly Row[] {
  const rows = new Map<string, Row>();
  pair.forEach(({ samples, verdict }, side) => {
    for (const figure of metricsOf(samples, verdict)) {
      const { what, where, measure } = splitMetricName(figure.name) as MetricName;
      const key = `${what}.${where}`;
      const row = rows.get(key) ?? { what, where, cells: new Map() };
      rows.set(key, row);
      const both = row.cells.get(measure) ?? [null, null];
      row.cells.set(measure, both);
      both[side] = figure;
    }
  });
  // What only B has stands behind, and still with the rest of its time.
  const times = [...new Set([...rows.values()].map(({ where }) => where))];
  return times.flatMap((time) => [...rows.values()].filter(({ where }) => where === time));
}

function labelOf(what: string): string {
  if (what === "watch") return "put to its watchers";
  if (what === "member") return "largest member";
  if (what === "request") return "all";
  return what in OPERATIONS ? OPERATIONS[what as keyof typeof OPERATIONS].label : what;
}

function cell(both: readonly [Metric | null, Metric | null] | undefined): Html {
  if (both === undefined) return html`<td></td>`;
  const [a, b] = both;
  const values = valuesText(both.map((figure) => (figure === null ? WITHHELD : formatFigure(figure))));
  if (a === null || b === null || a.value === b.value) return html`<td class="soft">${values}</td>`;
  const ratio = b.value / a.value;
  return html`<td><b class="${changeKind(ratio, a.better)}">${formatChange(ratio)}</b><br><span class="soft">${values}</span></td>`;
}

/** "8.37 → 15.0 ms": a unit that both have stands once. */
function valuesText(values: readonly string[]): string {
  const [a, b] = values as [string, string];
  if (a === b) return a;
  const unit = /[^\d.,]*$/;
  return `${unit.exec(a)?.[0] === unit.exec(b)?.[0] ? a.replace(unit, "") : a} → ${b}`;
}
