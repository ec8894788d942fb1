/** Assembles the pair report, which compares two runs. */

import { busyHost } from "../../metrics/indicative.ts";
import { hasOpenLoop, runWithLateDelays } from "../../metrics/method.ts";
import { commitText, describedStore } from "../../model/build.ts";
import { formatDuration } from "../../model/format.ts";
import { FLAME_STYLE } from "../difference/flame.ts";
import { statusBadge } from "../document/badge.ts";
import { reportPage } from "../document/frame.ts";
import { type Html, html } from "../document/html.ts";
import { stepHtml } from "../document/page.ts";
import { provenanceHtml } from "../document/provenance.ts";
import type { NextStep } from "../document/result.ts";
import { qualifiedHeadline } from "../text/caveats.ts";
import { indicativeText } from "../text/indicative.ts";
import { pathText } from "../text/method.ts";
import { distributionCharts, timeCharts } from "./charts.ts";
import { changesTable, comparedRows, largestChanges, metricsTable, relationOf } from "./metrics.ts";
import { isTooBusyToCompare } from "./noise.ts";
import type { PairedRun, RunPair } from "./runs.ts";
import { serverChanges } from "./server.ts";
import { checksTable, environmentTable, haveEqualHosts, thresholdsTable } from "./tables.ts";

/** A colour for each run, and tables with a column for each. */
const PAIR_STYLE = `
:root { --run-a: #1f6fd1; --run-b: #c2610a; }
@media (prefers-color-scheme: dark) { :root { --run-a: #6aa9f7; --run-b: #f2a154; } }
body { max-width: 1320px; } header { overflow-wrap: anywhere; } .warning { max-width: none; } main p.soft { font-size: 13px; max-width: 110ch; }
.scripted span.hint { display: inline; }
.runs { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 320px), 1fr)); gap: 12px; margin: 12px 0; }
.runs article { background: var(--card); padding: 10px 14px; } .runs h2 { font-size: 15px; margin: 0 0 4px; } .runs p { margin: 2px 0; }
.runs .soft { font-size: 13px; } .run-a { border-left: 4px solid var(--run-a); } .run-b { border-left: 4px solid var(--run-b); }
.changes { max-width: 900px; } .changes td.name { font-weight: 400; }
.server .scroll { max-width: 900px; margin-bottom: 12px; } .unlike { display: block; font-weight: 400; color: var(--unknown); }
.pairs td { line-height: 1.35; white-space: normal; } .pairs small { font-size: 12px; } .pairs small:not([class]) { color: var(--soft); }
.sides td, .sides th { text-align: left; white-space: normal; overflow-wrap: anywhere; } .sides th + th { width: 38%; }
@media screen and (min-width: 821px) { .pairs td, .pairs th { padding: 5px 6px; } }
@media screen and (max-width: 820px) {
  .pairs tr { grid-template-columns: repeat(auto-fill, minmax(104px, 1fr)); } .sides tr { grid-template-columns: 1fr 1fr; }
  .changes b { white-space: nowrap; } .changes tr { grid-template-columns: repeat(auto-fill, minmax(96px, 1fr)); }
  .pairs [data-label], .sides [data-label] { justify-content: start; }
}
`;

/** The pair report as one self-contained page. */
export function pairPage(pair: RunPair): string {
  const [a, b] = pair;
  const rows = comparedRows(pair);
  const isComparable = haveEqualHosts(a, b) && !isTooBusyToCompare(pair) && methodWarnings(pair).length === 0;
  const changes = isComparable ? largestChanges(rows) : [];
  const charts = timeCharts(pair);
  return reportPage({
    title: `${a.samples.run} and ${b.samples.run}`,
    header: html`<span class="soft">Two runs side by side</span>
<h1>${headline(pair, relationOf(rows, isComparable))}</h1>
${changes.map((text) => html`<p>${text}</p>`)}
<div class="runs">${pair.map(runCard)}</div>
${differences(pair).map((text) => html`<p class="warning">${text}</p>`)}
${charts.lead}${stepHtml(nextStep(pair, isComparable), 0)}`,
    sections: [
      { id: "thresholds", title: "Thresholds", body: thresholdsTable(pair) },
      { id: "changes", title: "Beyond the noise", body: changesTable(rows, isTooBusyToCompare(pair)) },
      { id: "charts", title: "Over time", body: charts.all },
      { id: "server", title: "In the server", body: serverChanges(pair) },
      { id: "checks", title: "Checks", body: checksTable(pair) },
      { id: "metrics", title: "Metrics", body: metricsTable(rows), folded: true },
      { id: "distribution", title: "Latency distribution", body: distributionCharts(pair), folded: true },
      { id: "environment", title: "Environment", body: environmentTable(pair), folded: true },
    ],
    style: PAIR_STYLE + FLAME_STYLE,
  });
}

/** A difference in the outcome comes first: a build that loses writes is not better for being faster. */
function headline([a, b]: RunPair, relation: string): string {
  const [before, after] = [a.verdict.outcome.status, b.verdict.outcome.status];
  const [nameA, nameB] = [a, b].map((run) => `${buildOf(run)} (${run.letter})`);
  if (before === after) return `${nameB} ${relation} ${nameA}`;
  return `${after} for ${nameB}, ${before} for ${nameA}. In its metrics, B ${relation} A`;
}

function nextStep(pair: RunPair, isComparable: boolean): NextStep {
  const unsound = pair.findLast(({ verdict }) => verdict.outcome.status !== "PASS");
  if (unsound !== undefined)
    return { text: `Read the report of run ${unsound.letter} first, because it did not pass.` };
  if (methodWarnings(pair).length > 0)
    return {
      text: "Repeat both runs with this version of faultline and on the same path, or run `faultline compare`.",
    };
  return isComparable
    ? { text: "Before you decide, run `faultline compare`, which measures both builds in many pairs of runs." }
    : { text: "Repeat both runs on one idle host, or run `faultline compare`." };
}

/** The program with its commit and label, as far as the run has recorded them: "etcd-ts 3.7.1 f09421d rc1". */
function buildOf({ samples: { environment } }: PairedRun): string {
  const { buildName, target, build, label } = environment;
  // Both names go on with details that the cards show.
  const [program] = (buildName ?? target).split(/ \(|, | at /);
  return [program, build && commitText(build), label].filter(Boolean).join(" ");
}

function runCard({ letter, verdict, samples }: PairedRun): Html {
  const indicative = indicativeText(samples);
  const provenance = provenanceHtml({ stores: [describedStore(samples.environment)], startedAt: samples.startedAt });
  return html`<article class="run-${letter.toLowerCase()}"><h2>${letter}: ${samples.run}</h2><p>${provenance}</p>
<p>${statusBadge(verdict.outcome.status)} ${qualifiedHeadline(verdict, verdict.outcome.reasons)}</p>${indicative === null ? null : html`<p class="soft">Some latencies are ${indicative}</p>`}</article>
`;
}

/** Warnings about differences in host, plan or method, which can change the metrics regardless of the target. */
function differences([a, b]: RunPair): readonly string[] {
  const setting = (plan: PairedRun["plan"], name: string): string => JSON.stringify(plan[name] ?? null);
  const parts = [...new Set([...Object.keys(a.plan), ...Object.keys(b.plan)])].filter(
    (name) => !IGNORED_KEYS.has(name) && setting(a.plan, name) !== setting(b.plan, name),
  );
  return [
    ...(haveEqualHosts(a, b) ? [] : ["The runs were made on different hosts, so their metrics are not comparable."]),
    ...(parts.length === 0 ? [] : [`The plans differ in: ${parts.join(", ")}.`]),
    ...methodWarnings([a, b]),
    ...busyHostWarning([a, b]),
    ...[a, b].flatMap(({ serverProblem }) => serverProblem ?? []),
  ];
}

function methodWarnings(pair: RunPair): readonly string[] {
  const a = pair[0].samples.environment;
  const b = pair[1].samples.environment;
  const warnings: string[] = [];
  if (a.path !== b.path)
    warnings.push(
      `A ran ${pathText(a)} and B ${pathText(b)}, so their latency, throughput and CPU time are not comparable.`,
    );
  if (a.latencyRevision !== b.latencyRevision && pair.some(({ plan }) => hasOpenLoop(plan.phases))) {
    const older = (a.latencyRevision ?? 1) < (b.latencyRevision ?? 1) ? "A" : "B";
    warnings.push(
      `${older} is from an earlier faultline, whose open-loop latencies include up to 1 ms of its timer, so they are not comparable.`,
    );
  }
  const late = runWithLateDelays(...pair);
  if (late !== undefined)
    warnings.push(
      `${late === pair[0] ? "A" : "B"} is from an earlier faultline, whose proxy added about 1 ms to a delay in each direction, so their latency, throughput and CPU time are not comparable.`,
    );
  return warnings;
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
