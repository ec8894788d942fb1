/** The report's tables of metrics per interval. */
import { OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { ClassSummary, LatencySummary, NamedIntervalSummary, Samples } from "../model/samples.ts";
import { formatCount, formatDuration, formatMicros, formatRate, formatShare } from "./format.ts";
import { type Html, html, raw } from "./html.ts";

/** One interval as the report and the terminal display it. */
export type IntervalRow = Omit<NamedIntervalSummary, "startNs">;

/**
 * The run's intervals. For runs of earlier versions, which have none: the closed-loop phases, then before, during and
 * after the faults.
 */
export function intervalRows({ stretches, capacity, windows }: Samples): readonly IntervalRow[] {
  if (stretches !== undefined) return stretches;
  const unmeasured = { faults: [], outagesNs: {}, clientCpuMicrosPerOperation: null };
  const noLatency: LatencySummary = { count: 0, p50Ns: null, p99Ns: null, p999Ns: null, maxNs: null };
  return [
    ...capacity.map(({ phase, classes, serverCpuMicrosPerOperation }) => {
      const one = { name: phase, phase, loop: "closed", durationNs: 0, classes, serverCpuMicrosPerOperation } as const;
      return { ...unmeasured, ...one, watchDelivery: noLatency };
    }),
    ...windows.map(({ name, startNs, endNs, classes, watchDelivery }) => {
      const one = { name, phase: "", loop: "open", durationNs: endNs - startNs, classes, watchDelivery } as const;
      return { ...unmeasured, ...one, serverCpuMicrosPerOperation: null };
    }),
  ];
}

/** The loop type and duration: "closed loop, 2.00 s". */
export function intervalDetails({ loop, durationNs }: IntervalRow): string {
  const duration = durationNs > 0 ? [formatDuration(durationNs)] : [];
  return [...(loop === "closed" ? ["closed loop"] : []), ...duration].join(", ");
}

function label(row: IntervalRow): Html {
  return html`${row.name}<br><span class="soft">${intervalDetails(row)}</span>`;
}

export function classIn({ classes }: IntervalRow, name: OperationClass): ClassSummary | undefined {
  return classes.find((summary) => summary.class === name);
}

/** Compares linearizable and serializable reads, with a row for each interval that has either. */
export function readModes(samples: Samples): Html {
  const rows = intervalRows(samples).filter(
    (row) => classIn(row, "get-linearizable") !== undefined || classIn(row, "get-serializable") !== undefined,
  );
  if (rows.length === 0) return html`<p>No reads in any measured phase.</p>`;
  const mode = (summary: ClassSummary | undefined): Html =>
    summary === undefined
      ? html`<td></td><td></td><td></td>`
      : html`<td>${formatRate(summary.perSecond)}</td><td>${successRate(summary)}</td><td>${quantiles(summary.latency)}</td>`;
  return html`<p>Closed-loop rows show maximum throughput. The others are open-loop, with latency measured from each request's scheduled start.
CPU is summed over all members. A dash (–) means too few samples.</p>
<div class="scroll"><table><thead>
<tr><th></th><th colspan="3">${dot("get-linearizable")}linearizable</th><th colspan="3">${dot("get-serializable")}serializable</th><th></th></tr>
<tr><th class="name">interval</th><th>ok/s</th><th>success rate</th><th>p50 / p99</th><th>ok/s</th><th>success rate</th><th>p50 / p99</th><th>CPU per request</th></tr>
</thead><tbody>
${rows.map(
  (
    row,
  ) => html`<tr><td class="name">${label(row)}</td>${mode(classIn(row, "get-linearizable"))}${mode(classIn(row, "get-serializable"))}<td>${formatMicros(row.serverCpuMicrosPerOperation)}</td></tr>
`,
)}</tbody></table></div>`;
}

function quantiles({ p50Ns, p99Ns }: LatencySummary): string {
  return `${formatDuration(p50Ns)} / ${formatDuration(p99Ns)}`;
}

function successRate({ ok, failed, unknown }: ClassSummary): string {
  return formatShare(ok, ok + failed + unknown);
}

function dot(one: OperationClass): Html {
  return raw(`<span class="dot" style="background:var(--${one})"></span>`);
}

/** Every interval, with a row for each operation class and one for watch delivery. */
export function intervalsTable(samples: Samples): Html {
  const rows = intervalRows(samples);
  if (rows.length === 0) return html`<p>No phase was measured.</p>`;
  return html`<p>The outage is the longest gap between successful requests that overlaps the interval.</p>
<div class="scroll"><table><thead><tr><th>interval</th><th class="name">request</th><th>ok/s</th><th>ok</th><th>failed</th><th>unknown</th><th>p50</th><th>p99</th><th>p99.9</th><th>max</th><th>outage</th></tr></thead><tbody>
${rows.flatMap((row) => [...row.classes.map((summary, i) => classRow(row, summary, i)), watchRow(row)])}</tbody></table></div>`;
}

function classRow(row: IntervalRow, summary: ClassSummary, i: number): Html {
  const first = i === 0;
  const { class: name, perSecond, ok, failed, unknown, latency } = summary;
  return html`<tr class="${first ? "group" : ""}"><td>${first ? row.name : i === 1 ? html`<span class="soft">${intervalDetails(row)}</span>` : null}</td><td class="name">${dot(name)}${OPERATIONS[name].label}</td><td>${formatRate(perSecond)}</td><td>${formatCount(ok)}</td><td>${formatCount(failed)}</td><td>${formatCount(unknown)}</td>${times(latency)}<td>${formatDuration(row.outagesNs[name] ?? null)}</td></tr>
`;
}

function watchRow({ watchDelivery }: IntervalRow): Html {
  if (watchDelivery.count === 0) return html``;
  return html`<tr><td></td><td class="name">watch delivery</td><td></td><td>${formatCount(watchDelivery.count)}</td><td></td><td></td>${times(watchDelivery)}<td></td></tr>
`;
}

function times({ p50Ns, p99Ns, p999Ns, maxNs }: LatencySummary): Html {
  return html`${[p50Ns, p99Ns, p999Ns, maxNs].map((ns) => html`<td>${formatDuration(ns)}</td>`)}`;
}
