/** The HTML report of a comparison. */

import { formatDuration, formatRate } from "../../model/format.ts";
import { standardName } from "../../model/metric.ts";
import { statusOf } from "../../model/outcome.ts";
import { htmlDocument } from "../../report/document/document.ts";
import { type Html, html } from "../../report/document/html.ts";
import { STYLE } from "../../report/document/style.ts";
import { policyFor } from "../../report/run/scripts.ts";
import { thresholdBadge } from "../../report/run/sections.ts";
import { measuredText } from "../../report/text/threshold.ts";
import type { Build, Change, Comparison, LimitResult, Pair } from "./comparison.ts";
import { buildTexts, intervalText, namesOf, neededText, signed, syncText, valuesText } from "./text.ts";

const BADGES = { pass: "valid", fail: "invalid", inconclusive: "unknown" } as const;
const STATUS_BADGES = { PASS: "valid", FAIL: "invalid", INCONCLUSIVE: "unknown" } as const;
const PLOT = { width: 900, left: 10, right: 10, height: 74, middle: 35 } as const;

/** Renders the comparison as one self-contained HTML file without scripts. */
export function comparisonPage(comparison: Comparison): string {
  const { judged, thresholds, pairs, headline, outcome, command } = comparison;
  const others = comparison.others.filter(({ figure }) => figure === standardName(figure));
  const [nameA, nameB] = namesOf(comparison);
  const remarks = [...outcome.reasons, ...outcome.notes.filter(({ kind }) => kind === "warning")];
  const body = html`
<header><span class="badge ${STATUS_BADGES[outcome.status]}">${outcome.status}</span><h1>${headline}</h1>
<p class="soft">${comparison.run}, ${comparison.startedAt}, ${formatDuration(comparison.tookMs * 1e6)}${
    comparison.interrupted ? ", interrupted" : ""
  }</p>
${remarks.filter(({ summary }) => summary !== headline).map(({ kind, summary }) => html`<p class="warning">${kind === "warning" ? "WARNING" : statusOf(kind)}: ${summary}</p>`)}</header>
<main>
<h2 id="builds">Builds</h2>
<div class="scroll"><table class="facts"><tr><th></th><th class="name">A</th><th class="name">B</th></tr>
${buildRows(comparison)}</table></div>
${judged.length === 0 ? null : html`<h2 id="limits">Metrics with a limit</h2>${judged.map((one) => limitFigure(one, pairs))}`}
${
  thresholds.length === 0
    ? null
    : html`<h2 id="thresholds">Thresholds on ${nameB}</h2>
<div class="scroll"><table><tr><th></th><th class="text">threshold</th><th>median of the runs</th></tr>
${thresholds.map((one) => html`<tr><td>${thresholdBadge(one)}</td><td class="text"><code>${one.text}</code></td><td>${measuredText(one)}</td></tr>\n`)}</table></div>`
}
${
  others.length === 0
    ? null
    : html`<h2 id="others">Other metrics</h2>
<p>These do not affect the outcome. About one in fifty unchanged metrics appears to have changed by chance.</p>
<div class="scroll"><table><tr><th>metric</th><th>${nameA}</th><th>${nameB}</th><th>change</th><th>interval</th></tr>
${others.map(otherRow)}</table></div>`
}
<h2 id="how">Method</h2>
<p>${
    pairs.length === 0
      ? "Performance was not compared."
      : `${pairs.length} pairs of runs, both builds at the same time, each on a new cluster, at ${formatRate(comparison.ratePerSecond)}. The change is the Hodges-Lehmann median of the pairs' ratios; its interval is that of Wilcoxon's signed-rank test, on logarithms. Interim analyses were planned after ${comparison.looks.join(", ")} pairs.`
  }</p>
<pre>${command}</pre>
</main>`;
  return htmlDocument({ title: `${outcome.status}: ${comparison.run}`, policy: policyFor([]), style: STYLE, body });
}

function buildRows(comparison: Comparison): readonly Html[] {
  const rows: readonly (readonly [string, (build: Build, side: 0 | 1) => Html | string])[] = [
    ["target", ({ target }) => html`<code>${target}</code>`],
    ["build", (_, side) => buildTexts(comparison)[side]],
    ["safety run", ({ promises }) => safetyCell(promises)],
    ["syncs", syncText],
    ["capacity alone", ({ capacityPerSecond }) => (capacityPerSecond === null ? "–" : formatRate(capacityPerSecond))],
  ];
  return rows.map(
    ([name, cell]) =>
      html`<tr><td>${name}</td><td>${cell(comparison.a, 0)}</td><td>${cell(comparison.b, 1)}</td></tr>\n`,
  );
}

function safetyCell({ run, headline }: Build["promises"]): Html | string {
  return run === null ? headline : html`<a href="../${run}/report.html">${headline}</a>`;
}

function limitFigure(change: LimitResult, pairs: readonly Pair[]): Html {
  const { figure, decision, limit, spread } = change;
  const needed = neededText(change);
  const word = decision === "inconclusive" && !limit.required ? "WARNING" : decision.toUpperCase();
  const badge = html`<span class="badge ${BADGES[decision]}">${word}</span>`;
  if (change.pairs === 0)
    return html`<h3>${badge} <code>${figure}</code> was not measured, or has too few samples</h3>`;
  const [before, after] = valuesText(change);
  return html`<figure><h3>${badge} <code>${figure}</code> ${signed(change.median)}</h3>
<figcaption>${before} to ${after}; interval ${intervalText(change)}, limit ${signed(limit.share)}; standard deviation between pairs ${(spread * 100).toFixed(1)} %${needed === "" ? "" : `; ${needed} would decide it`}</figcaption>
${plot(change, pairs)}</figure>
`;
}

/** Plots each pair's change as a dot and the confidence interval as a bar, with lines at zero and at the limit. */
function plot({ figure, median, low, high, limit }: LimitResult, pairs: readonly Pair[]): Html {
  const changes = pairs.flatMap(({ a, b }) => {
    const [before, after] = [a[figure] ?? 0, b[figure] ?? 0];
    return before > 0 && after > 0 ? [after / before - 1] : [];
  });
  const shown = [0, limit.share, median, ...changes, ...(low === null ? [] : [low]), ...(high === null ? [] : [high])];
  const [min, max] = [Math.min(...shown), Math.max(...shown)];
  const x = (share: number): string => {
    const width = PLOT.width - PLOT.left - PLOT.right;
    return (PLOT.left + (width * (share - min)) / (max - min)).toFixed(1);
  };
  // Draws a labelled vertical line. A large change squeezes the zero and limit lines together, so one label goes above
  // and one below, each aligned away from a near edge.
  const line = (share: number, text: string, y: number): Html => {
    const place = (share - min) / (max - min);
    const anchor = place < 0.1 ? "start" : place > 0.9 ? "end" : "middle";
    return html`<line x1="${x(share)}" x2="${x(share)}" y1="16" y2="54" stroke="currentColor" opacity=".4" stroke-dasharray="3 3"/><text x="${x(share)}" y="${y}" font-size="11" fill="currentColor" text-anchor="${anchor}">${text}</text>`;
  };
  return html`<div class="chart"><svg viewBox="0 0 ${PLOT.width} ${PLOT.height}" role="img" aria-label="${changes.length} pairs, median ${signed(median)}">
${line(0, "no change", 11)}${line(limit.share, `limit ${signed(limit.share)}`, 68)}
${low === null || high === null ? null : html`<rect x="${x(low)}" y="${PLOT.middle - 5}" width="${(Number(x(high)) - Number(x(low))).toFixed(1)}" height="10" rx="3" fill="var(--get-linearizable)" opacity=".35"/>`}
${changes.map((share) => html`<circle cx="${x(share)}" cy="${PLOT.middle}" r="4" fill="var(--get-linearizable)" opacity=".7"/>`)}
<line x1="${x(median)}" x2="${x(median)}" y1="${PLOT.middle - 11}" y2="${PLOT.middle + 11}" stroke="currentColor" stroke-width="2.5"/>
</svg></div>`;
}

function otherRow(change: Change): Html {
  const [before, after] = valuesText(change);
  return html`<tr><td><code>${change.figure}</code></td><td>${before}</td><td>${after}</td><td>${signed(change.median)}</td><td>${intervalText(change)}</td></tr>
`;
}
