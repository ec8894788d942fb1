import { OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { ClassSummary, LatencySummary, NamedIntervalSummary, Samples } from "../model/samples.ts";
import { formatCount, formatDuration, formatMicros, formatRate, formatShare } from "./format.ts";
import { type Html, html, raw } from "./html.ts";

/** What page and terminal show of one stretch of a run's time. */
export type StretchRow = Omit<NamedIntervalSummary, "startNs">;

/** Of runs that an earlier version wrote: its closed phases, and its open ones before, during and after the faults. */
export function stretchRows({ stretches, capacity, windows }: Samples): readonly StretchRow[] {
  if (stretches !== undefined) return stretches;
  const unmeasured = { faults: [], outagesNs: {}, clientCpuMicrosPerOperation: null };
  const nothing: LatencySummary = { count: 0, p50Ns: null, p99Ns: null, p999Ns: null, maxNs: null };
  return [
    ...capacity.map(({ phase, classes, serverCpuMicrosPerOperation }) => {
      const one = { name: phase, phase, loop: "closed", durationNs: 0, classes, serverCpuMicrosPerOperation } as const;
      return { ...unmeasured, ...one, watchDelivery: nothing };
    }),
    ...windows.map(({ name, startNs, endNs, classes, watchDelivery }) => {
      const one = { name, phase: "", loop: "open", durationNs: endNs - startNs, classes, watchDelivery } as const;
      return { ...unmeasured, ...one, serverCpuMicrosPerOperation: null };
    }),
  ];
}

/** "closed loop, 2.00 s" */
export function stretchDetails({ loop, durationNs }: StretchRow): string {
  const lasted = durationNs > 0 ? [formatDuration(durationNs)] : [];
  return [...(loop === "closed" ? ["closed loop"] : []), ...lasted].join(", ");
}

function label(row: StretchRow): Html {
  return html`${row.name}<br><span class="soft">${stretchDetails(row)}</span>`;
}

export function classIn({ classes }: StretchRow, name: OperationClass): ClassSummary | undefined {
  return classes.find((summary) => summary.class === name);
}

/** One row a stretch in which anything was read. */
export function readModes(samples: Samples): Html {
  const rows = stretchRows(samples).filter(
    (row) => classIn(row, "get-linearizable") !== undefined || classIn(row, "get-serializable") !== undefined,
  );
  if (rows.length === 0) return html`<p>Nothing was read in a measured phase.</p>`;
  const mode = (summary: ClassSummary | undefined): Html =>
    summary === undefined
      ? html`<td></td><td></td><td></td>`
      : html`<td>${formatRate(summary.perSecond)}</td><td>${answered(summary)}</td><td>${quantiles(summary.latency)}</td>`;
  return html`<p>A closed loop shows the most that the cluster does. The rest is open loop at a fixed rate, timed from the moment an operation
was due. CPU is that of all members. A figure is withheld (–) where too few samples stand behind it.</p>
<div class="scroll"><table><thead>
<tr><th></th><th colspan="3">${dot("get-linearizable")}linearizable</th><th colspan="3">${dot("get-serializable")}serializable</th><th></th></tr>
<tr><th class="name">time</th><th>ok/s</th><th>answered</th><th>p50 / p99</th><th>ok/s</th><th>answered</th><th>p50 / p99</th><th>CPU a request</th></tr>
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

function answered({ ok, failed, unknown }: ClassSummary): string {
  return formatShare(ok, ok + failed + unknown);
}

function dot(one: OperationClass): Html {
  return raw(`<span class="dot" style="background:var(--${one})"></span>`);
}

/** Every stretch with each of its classes, and how long events took to watchers. */
export function everyStretch(samples: Samples): Html {
  const rows = stretchRows(samples);
  if (rows.length === 0) return html`<p>No phase was measured.</p>`;
  return html`<p>An outage is the longest time without an answer that the stretch has a part in.</p>
<div class="scroll"><table><thead><tr><th>time</th><th class="name">request</th><th>ok/s</th><th>ok</th><th>failed</th><th>unknown</th><th>p50</th><th>p99</th><th>p99.9</th><th>max</th><th>outage</th></tr></thead><tbody>
${rows.flatMap((row) => [...row.classes.map((summary, i) => classRow(row, summary, i)), watchRow(row)])}</tbody></table></div>`;
}

function classRow(row: StretchRow, summary: ClassSummary, i: number): Html {
  const first = i === 0;
  const { class: name, perSecond, ok, failed, unknown, latency } = summary;
  return html`<tr class="${first ? "group" : ""}"><td>${first ? row.name : i === 1 ? html`<span class="soft">${stretchDetails(row)}</span>` : null}</td><td class="name">${dot(name)}${OPERATIONS[name].label}</td><td>${formatRate(perSecond)}</td><td>${formatCount(ok)}</td><td>${formatCount(failed)}</td><td>${formatCount(unknown)}</td>${times(latency)}<td>${formatDuration(row.outagesNs[name] ?? null)}</td></tr>
`;
}

function watchRow({ watchDelivery }: StretchRow): Html {
  if (watchDelivery.count === 0) return html``;
  return html`<tr><td></td><td class="name">put to its watchers</td><td></td><td>${formatCount(watchDelivery.count)}</td><td></td><td></td>${times(watchDelivery)}<td></td></tr>
`;
}

function times({ p50Ns, p99Ns, p999Ns, maxNs }: LatencySummary): Html {
  return html`${[p50Ns, p99Ns, p999Ns, maxNs].map((ns) => html`<td>${formatDuration(ns)}</td>`)}`;
}
