/** The HTML report of `bench capacity`. */
import type { Capacity, CapacityResult, RateStep } from "../../../model/capacity.ts";
import { formatDuration, formatMetric, formatRate, NO_VALUE } from "../../../model/format.ts";
import { evidenceOf, statusOf } from "../../../model/outcome.ts";
import { reportPage } from "../../../report/document/frame.ts";
import { type Html, html } from "../../../report/document/html.ts";
import { type Column, dataTable, factTable } from "../../../report/document/table.ts";
import { statusBadge } from "../../../report/run/sections.ts";
import { latencyCurves } from "./curves.ts";
import { groups, HEAT_STYLE, heatMaps } from "./heat-maps.ts";
import { beyondText, bottleneckText, cellText, isGridded, rateText, searchName, stepText } from "./text.ts";

const STYLE = `${HEAT_STYLE}
header h1, header p { overflow-wrap: anywhere; }
.tiles { grid-template-columns: repeat(auto-fit, minmax(min(100%, 260px), 1fr)); } .tile span { display: block; overflow-wrap: anywhere; }
.plots.compact { grid-template-columns: repeat(auto-fit, minmax(min(100%, 420px), 1fr)); }
.facts td:first-child { width: 22%; } .facts + p { margin-top: 16px; } header code { display: inline-block; }
details > summary + * { margin-top: 8px; }
`;

const STEP_COLUMNS: readonly (Column | string)[] = [
  { title: "offered rate", kind: "name" },
  "step",
  "throughput",
  "p50",
  "p99",
  "errors",
  "server cores",
  "checks",
  { title: "result", kind: "text" },
];

/** One self-contained file. Its links to run reports are relative to the benchmark's folder. */
export function capacityPage(result: CapacityResult): string {
  const { searches } = result;
  const targets = [...new Set(searches.map(({ target }) => target))];
  const anchorOf = (search: Capacity): string => `search-${searches.indexOf(search) + 1}`;
  const hasGrid = searches.some(isGridded);
  const cells = groups(searches, ({ cell }) => cellText(cell)).map(
    ([name, own], i) =>
      html`<details><summary>${name}</summary>${latencyCurves(`cell-${i + 1}`, own, targets)}</details>`,
  );
  const curves = hasGrid ? html`${cells}` : latencyCurves("latency", searches, targets);
  const bottlenecks = hasGrid ? [] : searches.flatMap((search) => bottleneckPart(search) ?? []);
  const steps = searches.map(
    (
      search,
    ) => html`<details${hasGrid ? null : html` open`}><summary>${searchName(search)}: ${rateText(search)}</summary>
<div id="${anchorOf(search)}">${hasGrid ? bottleneckPart(search) : null}${stepTable(search)}</div></details>`,
  );
  const explanation = html`<p class="soft">Each point is a step at a constant rate with the plan's mix. Latency counts from a request's scheduled start. A p99 needs 1,000 requests of its type.</p>`;
  return reportPage({
    title: `Capacity: ${result.plan}`,
    header: header(result),
    style: STYLE,
    sections: [
      { id: "heat-maps", title: "Heat maps", body: heatMaps(result, anchorOf) },
      {
        id: "curves",
        title: "Latency against throughput",
        body: curves === null ? null : html`${explanation}${curves}`,
      },
      { id: "bottleneck", title: "Bottleneck", body: bottlenecks.length === 0 ? null : html`${bottlenecks}` },
      { id: "steps", title: "Steps", body: html`${steps}` },
      { id: "setup", title: "Setup", body: setup(result) },
    ],
  });
}

function header({ outcome, headline, plan, startedAt, thresholds, searches }: CapacityResult): Html {
  const reasons = outcome.reasons.length > 1 ? outcome.reasons : [];
  const warnings = [
    ...evidenceOf(outcome).flatMap(({ kind, summary }) => (kind === "warning" ? summary : [])),
    ...new Set(searches.flatMap(({ environment }) => environment?.warnings ?? [])),
  ];
  const failures = searches.flatMap((search) =>
    search.steps.flatMap(({ checks, run, rate }) =>
      checks === "FAIL" && run !== null
        ? html`<p>${runLink(run, `The report of the failed step: ${searchName(search)} at ${formatRate(rate)}`)}</p>`
        : [],
    ),
  );
  return html`${statusBadge(outcome.status)} <span class="soft">capacity of plan ${plan} · ${startedAt}</span>
<h1>${headline}</h1>
<p class="soft">The highest request rate at which these hold: ${thresholds.map((text, i) => html`${i === 0 ? "" : ", "}<code>${text}</code>`)}.</p>
${reasons.map(({ kind, summary }) => html`<p>${statusBadge(statusOf(kind))} ${summary}</p>`)}
${failures}
${warnings.map((text) => html`<p class="warning">${text}</p>`)}
${searches.some(isGridded) ? null : html`<div class="tiles">${searches.map(tile)}</div>`}`;
}

function tile(search: Capacity): Html {
  const { target, rate, missedAt, bottleneck, beyond, hasFailed } = search;
  const bracket = [
    ...(rate === null ? [] : [`held at ${formatRate(rate)}`]),
    ...(missedAt === null ? [] : [`${hasFailed ? "failed or missed" : "missed"} at ${formatRate(missedAt)}`]),
  ];
  const lines = [
    bracket.join(", "),
    ...(bottleneck === null ? [] : [`likely bottleneck: ${bottleneckText(search)}`]),
    ...(hasFailed || beyond !== null ? [`checks${hasFailed ? "" : " beyond the limit"}: ${beyondText(search)}`] : []),
  ];
  return html`<div class="tile">${target}<b>${rateText(search)}</b>${lines.map((line) => html`<span>${line}</span>`)}</div>`;
}

function bottleneckPart({ target, bottleneck }: Capacity): Html | null {
  if (bottleneck === null) return null;
  const { likely, rate, evidence } = bottleneck;
  const facts = evidence.map(
    ({ resource, text }) => [resource, resource === likely ? html`<b>${text}</b>` : text] as const,
  );
  return html`<h3>${target}: ${likely === null ? "no resource stands out" : `likely ${likely}`}</h3>
<p class="soft">Measured in the step at ${formatRate(rate)}.</p>${factTable(facts)}`;
}

function stepTable({ steps }: Capacity): Html {
  if (steps.length === 0) return html`<p>No step was completed.</p>`;
  const rows = steps
    .toSorted((a, b) => a.rate - b.rate)
    .map((step) => [
      step.run === null ? formatRate(step.rate) : runLink(step.run, formatRate(step.rate)),
      String(steps.indexOf(step) + 1),
      formatRate(step.throughput),
      formatDuration(step.latency.p50Ns),
      formatDuration(step.latency.p99Ns),
      formatMetric({ value: step.errorRate, unit: "share" }),
      serverCores(step),
      step.checks,
      resultCell(step),
    ]);
  return dataTable(STEP_COLUMNS, rows);
}

function serverCores({ resources }: RateStep): string {
  const cores = Object.values(resources.memberCores);
  return cores.length === 0 ? NO_VALUE : cores.reduce((sum, used) => sum + used).toFixed(2);
}

function resultCell(step: RateStep): Html {
  const doubt = step.checks === "INCONCLUSIVE" ? html` <span class="soft">${step.checksReason}</span>` : null;
  return html`${step.verdict === "held" ? html`<span class="better">held</span>` : stepText(step)}${doubt}`;
}

function runLink(run: string, text: string): Html {
  return html`<a href="${encodeURIComponent(run)}/report.html">${text}</a>`;
}

function setup({ plan, phase, leftOut, tookMs, command, searches }: CapacityResult): Html {
  const durationsMs = searches.flatMap(({ steps }) => steps.map(({ durationMs }) => durationMs));
  const lengths = new Set([Math.min(...durationsMs), Math.max(...durationsMs)].map((ms) => formatDuration(ms * 1e6)));
  const targets = groups(searches, ({ target }) => target).map(([name, own]) => {
    return [name, own.find(({ environment }) => environment !== null)?.environment?.target ?? "not started"] as const;
  });
  const host = searches.find(({ environment }) => environment !== null)?.environment;
  const facts: (readonly [string, string])[] = [["plan", `${plan}, phase "${phase}"`], ...targets];
  if (leftOut.length > 0) facts.push(["left out of the plan", leftOut.join("; ")]);
  if (durationsMs.length > 0)
    facts.push([
      "steps",
      `${durationsMs.length} of ${[...lengths].join(" to ")}, within ${formatDuration(tookMs * 1e6)}`,
    ]);
  if (host != null)
    facts.push(
      [
        "host",
        `${host.cpu}, ${host.cores} cores, ${host.platform}, ${host.filesystem}, fsync p99 ${formatDuration(host.fsyncP99Ns)}`,
      ],
      ["faultline", `${host.faultlineVersion} on Node ${host.node}`],
    );
  return html`${factTable(facts)}<p>To repeat this benchmark:</p><pre>${command}</pre>`;
}
