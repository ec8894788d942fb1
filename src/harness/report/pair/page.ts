/** Assembles the pair report, which compares two runs. */
import { busyHost } from "../../metrics/indicative.ts";
import { formatDuration } from "../../model/format.ts";
import { statusBadge } from "../document/badge.ts";
import { reportPage } from "../document/frame.ts";
import { type Html, html } from "../document/html.ts";
import { indicativeBadge } from "../run/sections.ts";
import { formatTarget } from "../text/target.ts";
import { distributionCharts, timeCharts } from "./charts.ts";
import { changesTable, comparedRows, metricsTable } from "./metrics.ts";
import { isTooBusyToCompare } from "./noise.ts";
import type { PairedRun, RunPair } from "./runs.ts";
import { PAIR_STYLE } from "./style.ts";
import { checksTable, environmentTable, hostOf, thresholdsTable } from "./tables.ts";

/** The pair report as one self-contained page. */
export function pairPage(pair: RunPair): string {
  const [a, b] = pair;
  const rows = comparedRows(pair);
  return reportPage({
    title: `${a.samples.run} and ${b.samples.run}`,
    header: html`<h1>Two runs side by side</h1>
<div class="runs">${pair.map(runCard)}</div>
${differences(pair).map((text) => html`<p class="warning">${text}</p>`)}`,
    sections: [
      { id: "thresholds", title: "Thresholds", body: thresholdsTable(pair) },
      { id: "changes", title: "Beyond the noise", body: changesTable(rows, isTooBusyToCompare(pair)) },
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
  return html`<article class="run-${letter.toLowerCase()}"><h2>${letter}: ${formatTarget(samples.environment.target)}</h2>
<p>${statusBadge(verdict.outcome.status)} ${indicativeBadge(samples)}${verdict.headline}</p><p class="soft">${samples.run}</p></article>
`;
}

/** Warnings about differences in host or plan, which can change the metrics regardless of the target. */
function differences([a, b]: RunPair): readonly string[] {
  const setting = (plan: PairedRun["plan"], name: string): string => JSON.stringify(plan[name] ?? null);
  const parts = [...new Set([...Object.keys(a.plan), ...Object.keys(b.plan)])].filter(
    (name) => !IGNORED_KEYS.has(name) && setting(a.plan, name) !== setting(b.plan, name),
  );
  return [
    ...(hostOf(a) === hostOf(b) ? [] : ["The runs were made on different hosts, so their metrics are not comparable."]),
    ...(parts.length === 0 ? [] : [`The plans differ in: ${parts.join(", ")}.`]),
    ...busyHostWarning([a, b]),
    ...[a, b].flatMap(({ serverProblem }) => serverProblem ?? []),
  ];
}

function busyHostWarning(pair: RunPair): readonly string[] {
  const busy = busyHost(pair[0].samples, pair[1].samples);
  if (busy === null || busy.ratio < 1.1) return [];
  const { ratio, percentile, lagsNs } = busy;
  const cause = `The host was busier during run ${lagsNs[0] > lagsNs[1] ? "A" : "B"} (scheduling delay ${percentile} ${lagsNs.map(formatDuration).join(" and ")})`;
  const effect = `the noise is ${ratio.toFixed(1)} times as wide`;
  return [`${cause}, so ${effect}${isTooBusyToCompare(pair) ? " and the runs are not comparable" : ""}.`];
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
