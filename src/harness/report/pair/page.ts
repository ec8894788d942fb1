/** Assembles the pair report, which compares two runs. */
import { busyHostRatio } from "../../metrics/indicative.ts";
import { formatDuration } from "../format.ts";
import { reportPage } from "../frame.ts";
import { type Html, html } from "../html.ts";
import { indicativeBadge, statusBadge } from "../sections.ts";
import { distributionCharts, timeCharts } from "./charts.ts";
import { changesTable, comparedRows, metricsTable } from "./metrics.ts";
import type { Pair, PairedRun } from "./runs.ts";
import { PAIR_STYLE } from "./style.ts";
import { checksTable, environmentTable, hostOf, thresholdsTable } from "./tables.ts";

/** The pair report as one self-contained page. */
export function pairPage(pair: Pair): string {
  const [a, b] = pair;
  const rows = comparedRows(pair);
  return reportPage({
    title: `${a.samples.run} and ${b.samples.run}`,
    header: html`<h1>Two runs side by side</h1>
<div class="runs">${pair.map(runCard)}</div>
${differences(pair).map((text) => html`<p class="warning">${text}</p>`)}`,
    sections: [
      { id: "thresholds", title: "Thresholds", body: thresholdsTable(pair) },
      { id: "changes", title: "Beyond the noise", body: changesTable(rows) },
      { id: "metrics", title: "Metrics", body: metricsTable(rows) },
      { id: "charts", title: "Over time", body: timeCharts(pair) },
      { id: "distribution", title: "Latency distribution", body: distributionCharts(pair) },
      { id: "checks", title: "Checks", body: checksTable(pair) },
      { id: "environment", title: "Environment", body: environmentTable(pair) },
    ],
    style: PAIR_STYLE,
  });
}

function runCard({ letter, verdict, samples }: PairedRun): Html {
  return html`<article class="run-${letter.toLowerCase()}"><h2>${letter}: ${samples.environment.target}</h2>
<p>${statusBadge(verdict.outcome.status)} ${indicativeBadge(samples)}${verdict.headline}</p><p class="soft">${samples.run}</p></article>
`;
}

/** Warnings about differences in host or plan, which can change the metrics regardless of the target. */
function differences([a, b]: Pair): readonly string[] {
  const setting = (plan: PairedRun["plan"], name: string): string => JSON.stringify(plan[name] ?? null);
  const parts = [...new Set([...Object.keys(a.plan), ...Object.keys(b.plan)])].filter(
    (name) => !IGNORED_KEYS.has(name) && setting(a.plan, name) !== setting(b.plan, name),
  );
  const busier = busyHostRatio(a.samples, b.samples);
  const [lagA, lagB] = [a, b].map(({ samples }) => formatDuration(samples.startLag.p99Ns));
  const busy = `The host was busier during one run (scheduling delay p99 ${lagA} and ${lagB}), so the noise is ${busier.toFixed(1)} times as wide.`;
  return [
    ...(hostOf(a) === hostOf(b) ? [] : ["The runs were made on different hosts, so their metrics are not comparable."]),
    ...(parts.length === 0 ? [] : [`The plans differ in: ${parts.join(", ")}.`]),
    ...(busier >= 1.1 ? [busy] : []),
  ];
}

/** Plan keys that do not affect the metrics, and `target`, which is what is being compared. */
const IGNORED_KEYS: ReadonlySet<string> = new Set([
  "name",
  "description",
  "target",
  "seed",
  "checks",
  "thresholds",
  "logLevel",
]);
