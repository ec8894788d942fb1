/** The first screen of the run report: the outcome and its reasons, the headline metrics, and the two read modes. */

import { formatCount, formatDuration, formatRate, formatShare, formatTimestamp, NO_VALUE } from "../../model/format.ts";
import { OPERATIONS, type OperationClass } from "../../model/operations.ts";
import { sourceName, statusOf } from "../../model/outcome.ts";
import type { ClassSummary, RequestSummary, Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { statusBadge } from "../document/badge.ts";
import { type Html, html } from "../document/html.ts";
import { comparisonTexts, onlyClassOf } from "../text/comparison.ts";
import { indicativeText, latencyText } from "../text/indicative.ts";
import { formatTarget } from "../text/target.ts";
import { unresponsiveText } from "../text/unresponsive.ts";
import { incidentLinks } from "./incidents/finding-text.ts";
import type { Incident } from "./incidents/incidents.ts";
import { classDot, type IntervalRow, intervalRows } from "./intervals.ts";
import { indicativeBadge } from "./sections.ts";

const READ_MODES = ["get-linearizable", "get-serializable"] as const;

export function overview(
  samples: Samples,
  verdict: Verdict,
  incidents: readonly Incident[],
  description: string,
): Html {
  const indicative = indicativeText(samples);
  const warnings = [
    ...(verdict.silentPhases ?? []).map(unresponsiveText),
    ...(verdict.interrupted ? ["This run was interrupted, so its results are partial."] : []),
    ...(indicative === null ? [] : [`These metrics are ${indicative}.`]),
    ...verdict.outcome.notes.flatMap(({ kind, summary }) => (kind === "warning" ? [summary] : [])),
    ...samples.environment.warnings,
  ];
  const scope = scopeOf(samples);
  return html`
${statusBadge(verdict.outcome.status)} ${indicativeBadge(samples)}<span class="soft run-name">${samples.run} · ${formatTarget(samples.environment.target)} · ${samples.startedAt}</span>
<h1>${verdict.headline}</h1>
${reasons(verdict, incidents)}
${description ? html`<p class="soft">${description}</p>` : null}
${warnings.map((text) => html`<p class="warning">${text}</p>`)}
${
  scope === null
    ? html`<p>No phase was measured.</p>`
    : html`<div class="overview"><div class="tiles">${tiles(samples, scope)}</div>
${readModes(samples, verdict, scope)}</div>
${comparisonTexts(samples).map((text) => html`<p class="after">${text}.</p>`)}
<p class="soft after">${scope.text}</p>`
}
`;
}

/** Every reason for the outcome with links to its incidents, unless the headline already shows the only one. */
function reasons({ outcome, headline }: Verdict, incidents: readonly Incident[]): readonly Html[] {
  if (outcome.reasons.every(({ summary }) => summary === headline)) return [];
  return outcome.reasons.map((reason) => {
    const { kind, summary } = reason;
    const own = incidents.filter(({ check }) =>
      check === null ? kind === "crash" : check.check === sourceName(reason, "check"),
    );
    return html`<p class="cause">${statusBadge(statusOf(kind))} ${summary} ${own.length === 0 ? null : incidentLinks(own)}</p>`;
  });
}

/** The requests that the headline metrics cover. */
interface Scope {
  readonly text: string;
  readonly loop: "open" | "closed";
  readonly requests: Summary;
  readonly classes: Readonly<Partial<Record<OperationClass, Summary>>>;
}

type Summary = Pick<RequestSummary, "ok" | "failed" | "unknown" | "perSecond"> & {
  readonly latency: Pick<RequestSummary["latency"], "p50Ns" | "p99Ns" | "indicative">;
};

function scopeOf(samples: Samples): Scope | null {
  const { overview: stored } = samples;
  if (stored?.requests === undefined) return releasedScope(intervalRows(samples));
  const { loop, phases, requests, classes } = stored;
  const names =
    phases.length > 3 ? `${phases.length} phases` : `phase${phases.length > 1 ? "s" : ""} ${phases.join(", ")}`;
  const faults = samples.stretches?.some((one) => one.loop === loop && one.faults.length > 0)
    ? ", faults included"
    : "";
  return {
    text: `Measured over ${names} (${loop} loop, ${formatDuration(stored.durationNs)}${faults}). Latencies are of successful requests.`,
    loop,
    requests,
    classes: Object.fromEntries(classes.map((one) => [one.class, one])),
  };
}

/** Earlier releases stored percentiles only per interval and class. They cannot be merged, so the highest are shown. */
function releasedScope(all: readonly IntervalRow[]): Scope | null {
  const loop = all.some((row) => row.loop === "open") ? "open" : "closed";
  const rows = all.filter((row) => row.loop === loop);
  if (rows.length === 0) return null;
  const merged = (fits: (one: ClassSummary) => boolean): Summary => {
    const parts = rows.flatMap(({ classes }) => classes.filter(fits));
    const sum = (field: "ok" | "failed" | "unknown"): number => parts.reduce((total, one) => total + one[field], 0);
    const max = (field: "p50Ns" | "p99Ns"): number | null =>
      parts.reduce((ns, { latency }) => Math.max(ns, latency[field] ?? 0), 0) || null;
    // A closed-loop row of the first release has no duration, but its count and its rate give it.
    const seconds = rows
      .filter(({ classes }) => classes.some(fits))
      .map(({ durationNs, classes: [one] }) => durationNs / 1e9 || (one?.perSecond ? one.ok / one.perSecond : 0))
      .reduce((a, b) => a + b, 0);
    const latency = { p50Ns: max("p50Ns"), p99Ns: max("p99Ns") };
    const perSecond = seconds > 0 ? sum("ok") / seconds : 0;
    return { ok: sum("ok"), failed: sum("failed"), unknown: sum("unknown"), perSecond, latency };
  };
  const names = new Set(rows.flatMap(({ classes }) => classes.map((one) => one.class)));
  return {
    text: `Measured over the ${loop}-loop phases by an earlier release. Each percentile is the highest of any interval and request type.`,
    loop,
    requests: merged(() => true),
    classes: Object.fromEntries([...names].map((name) => [name, merged((one) => one.class === name)])),
  };
}

function tile(label: string, value: string, note: string): Html {
  return html`<div class="tile"><span>${label}</span><b>${value}</b><span>${note}</span></div>`;
}

function errorRate({ ok, failed, unknown }: Summary): string {
  return formatShare(failed + unknown, ok + failed + unknown);
}

function tiles(samples: Samples, scope: Scope): readonly Html[] {
  const { ok, failed, unknown, perSecond, latency } = scope.requests;
  // The highest median of an earlier release's intervals says nothing about the run.
  const median = samples.overview === undefined ? "highest of any interval" : `p50 ${latencyText(latency, "p50")}`;
  const dropped = droppedText(samples);
  return [
    tile("Throughput", formatRate(perSecond), `${formatCount(ok)} succeeded`),
    tile("p99 latency", latencyText(latency, "p99"), `${latency.p99Ns === null ? "too few samples; " : ""}${median}`),
    tile(
      "Error rate",
      errorRate(scope.requests),
      `${formatCount(failed)} failed, ${formatCount(unknown)} unknown${dropped}`,
    ),
    outageTile(samples, scope),
    ...(samples.recoveryNs === undefined
      ? []
      : [tile("Time to recover", formatDuration(samples.recoveryNs), "from the last heal")]),
  ];
}

/** The dropped requests that the store caused are among the failed ones. Earlier releases counted none of them. */
function droppedText({ unsent, overview }: Samples): string {
  const counted = overview?.requests?.dropped ?? 0;
  const more = unsent > counted ? `; ${formatCount(unsent - counted)} more dropped` : "";
  return counted > 0 ? `; ${formatCount(counted)} of them dropped${more}` : more;
}

function outageTile(samples: Samples, { loop, classes }: Scope): Html {
  // With faults, show the value that the terminal prints.
  const outage = samples.outage ?? samples.overview?.writeOutage ?? null;
  if (outage !== null) {
    const { startNs, endNs } = outage;
    const isLongest = (samples.overview?.writeOutage?.startNs ?? startNs) === startNs;
    const label = isLongest ? "Longest outage" : "Longest outage after a fault";
    return tile(label, formatDuration(endNs - startNs), `no write from ${formatTimestamp(startNs)}`);
  }
  const outageNs = samples.overview?.outageNs;
  const writes = Object.keys(classes).some((name) => OPERATIONS[name as OperationClass].request !== "get");
  if (outageNs !== undefined && !writes) return tile("Longest outage", formatDuration(outageNs), "no successful read");
  return tile("Longest outage", NO_VALUE, loop === "closed" ? "needs an open loop" : "not recorded");
}

/** Linearizable beside serializable reads; null if the run had neither. */
function readModes(samples: Samples, { staleness }: Verdict, { loop, classes }: Scope): Html | null {
  const capacityOf = (name: OperationClass): string | null => {
    const rates = samples.capacity.flatMap((one) =>
      onlyClassOf(one) === name ? one.classes.map(({ perSecond }) => perSecond) : [],
    );
    return loop === "closed" || rates.length === 0 ? null : formatRate(Math.max(...rates));
  };
  const measured = (text: (summary: Summary) => string): readonly (string | null)[] =>
    READ_MODES.map((name) => (classes[name] === undefined ? null : text(classes[name])));
  const worstNs = staleness.reduce((ns, one) => Math.max(ns, one.stale > 0 ? one.worstNs : 0), 0);
  const rows = Object.entries({
    throughput: measured(({ perSecond }) => formatRate(perSecond)),
    p50: measured(({ latency }) => latencyText(latency, "p50")),
    p99: measured(({ latency }) => latencyText(latency, "p99")),
    "error rate": measured(errorRate),
    "max staleness": [null, staleness.length === 0 ? null : worstNs === 0 ? "none" : formatDuration(worstNs)],
    "closed-loop max": READ_MODES.map(capacityOf),
  }).filter(([, cells]) => cells.some((cell) => cell !== null));
  if (rows.length === 0) return null;
  return html`<table class="modes"><thead><tr><th>reads</th><th>${classDot("get-linearizable")}linearizable</th><th>${classDot("get-serializable")}serializable</th></tr></thead><tbody>
${rows.map(
  ([name, cells]) => html`<tr><td>${name}</td>${cells.map((cell) => html`<td>${cell ?? NO_VALUE}</td>`)}</tr>
`,
)}</tbody></table>`;
}
