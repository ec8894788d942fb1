/** The result of `bench capacity`, as a document. */

import { join } from "node:path";
import { testedStoreOf } from "../../../model/build.ts";
import type { Capacity, CapacityResult, RateStep } from "../../../model/capacity.ts";
import { coresText } from "../../../model/cores.ts";
import { formatDuration, formatMetric, formatRate, NO_VALUE } from "../../../model/format.ts";
import { type Html, html } from "../../../report/document/html.ts";
import type { Block, Fact, PagedDocument, ResultDocument, ResultSection } from "../../../report/document/result.ts";
import { type Column, dataTable, factTable } from "../../../report/document/table.ts";
import { tileGrid } from "../../../report/document/tiles.ts";
import { noteCaveats } from "../../../report/text/caveats.ts";
import { environmentRemarks } from "../../../report/text/environment.ts";
import { latencyText, MARK_LEGEND } from "../../../report/text/indicative.ts";
import { pathText } from "../../../report/text/method.ts";
import { TargetNames } from "../../../report/text/target-names.ts";
import { latencyCurves } from "./curves.ts";
import { groups, HEAT_STYLE, heatMaps } from "./heat-maps.ts";
import {
  beyondText,
  bottleneckText,
  cellText,
  isGridded,
  isLowerBound,
  rateText,
  searchName,
  stepText,
} from "./text.ts";

const STYLE = `${HEAT_STYLE}
@media screen and (max-width: 820px) { .tiles { grid-template-columns: 1fr; } } .tile span { display: block; overflow-wrap: anywhere; }
.plots.compact { grid-template-columns: repeat(auto-fit, minmax(min(100%, 420px), 1fr)); }
header .plots.compact { grid-template-columns: repeat(auto-fit, minmax(250px, 1fr)); } header .plot { padding-left: 10px; --gutter: 48px; }
header .canvas .limit { justify-content: start; } header code { display: inline-block; }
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

const TILES_PER_ROW_MAX = 4;

export const CAPACITY_PAGE = "capacity.html";

/** `folder` is the benchmark's, which holds the page and the folders of the runs. */
export function capacityDocument(result: CapacityResult, folder: string): PagedDocument {
  const { outcome, headline, command, plan, startedAt, searches } = result;
  const targets = searches.map(({ target }) => target);
  const shortened = new TargetNames(targets).shorten(result);
  const stores = searches.map(({ target, environment }) => ({
    ...testedStoreOf(environment ?? { target }),
    ...(new Set(targets).size > 1 && { role: target }),
  }));
  const failed = failedSteps(searches).map(({ run }): Fact => ["failed", join(folder, run)]);
  const bottlenecks = searches.flatMap((search) => (isGridded(search) ? [] : (bottleneckOf(search) ?? [])));
  return {
    name: "bench capacity",
    outcome,
    headline,
    ...(outcome.status === "PASS" && headOfPass(result)),
    caveats: [...noteCaveats(outcome.notes), ...remarksOf(searches).caveats],
    command,
    targets,
    json: { ...result, report: join(folder, CAPACITY_PAGE) },
    terminal: { footer: failed },
    page: {
      provenance: { stores, about: `capacity of plan ${plan}`, startedAt },
      proof: pageProof(shortened),
      style: STYLE,
    },
    sections: [
      { only: ["terminal", "markdown"], blocks: [{ columns: SUMMARY_COLUMNS, rows: searches.map(summaryRow) }] },
      ...bottlenecks.map(
        ({ title, facts }): ResultSection => ({ title, only: ["terminal"], verbose: true, blocks: [{ facts }] }),
      ),
      ...pageSections(shortened).map((section): ResultSection => ({ ...section, only: ["page"] })),
    ],
  };
}

function remarksOf(searches: readonly Capacity[]): ReturnType<typeof environmentRemarks> {
  return environmentRemarks({ qualifiers: searches.flatMap(({ environment }) => environment?.qualifiers ?? []) });
}

function headOfPass({ thresholds, searches }: CapacityResult): Pick<ResultDocument, "proof" | "next"> {
  const bottlenecks = searches.flatMap((search) =>
    isGridded(search) || !search.bottleneck?.likely
      ? []
      : `Likely bottleneck of ${search.target}: ${search.bottleneck.likely}.`,
  );
  const text = searches.some(isLowerBound)
    ? "Where something else was the limit, the store may sustain more. Remove that limit, and measure again."
    : "Keep the peak load below this rate. The report shows how latency rises towards it.";
  return { proof: [definitionText(thresholds), ...bottlenecks], next: [{ text }] };
}

function definitionText(thresholds: readonly string[]): string {
  return `The capacity is the highest request rate at which these thresholds hold: ${thresholds.join(", ")}.`;
}

const CURVES_NOTE =
  "Each point is a step at a constant rate with the plan's mix. A p99 needs 1,000 requests of its type.";

const SUMMARY_COLUMNS = ["target", "capacity", "missed at", "likely bottleneck", "consistency", "steps"];

function summaryRow(search: Capacity): readonly string[] {
  const { missedAt, steps } = search;
  const missed = missedAt === null ? NO_VALUE : formatRate(missedAt);
  return [
    searchName(search),
    rateText(search),
    missed,
    bottleneckText(search),
    beyondText(search),
    String(steps.length),
  ];
}

function failedSteps(searches: readonly Capacity[]): readonly { readonly run: string; readonly name: string }[] {
  return searches.flatMap((search) =>
    search.steps.flatMap(({ checks, run, rate }) =>
      checks === "FAIL" && run !== null ? { run, name: `${searchName(search)} at ${formatRate(rate)}` } : [],
    ),
  );
}

function pageSections(result: CapacityResult): readonly ResultSection[] {
  const { searches } = result;
  const targets = targetsOf(searches);
  const hasGrid = searches.some(isGridded);
  const cells = groups(searches, ({ cell }) => cellText(cell)).map(
    ([name, own], i) =>
      html`<details><summary>${name}</summary>${latencyCurves(`cell-${i + 1}`, own, targets)}</details>`,
  );
  const steps = searches.map(
    (
      search,
    ) => html`<details${hasGrid ? null : html` open`}><summary>${searchName(search)}: ${rateText(search)}</summary>
<div id="${anchorOf(search, searches)}">${hasGrid ? bottleneckPart(search) : null}${stepTable(search)}</div></details>`,
  );
  const isIndicative = searches.some((search) => search.steps.some(({ latency }) => latency.indicative?.length));
  return [
    {
      title: "Latency against throughput",
      blocks: hasGrid ? [{ text: CURVES_NOTE, style: "soft" }, ...cells] : [],
    },
    { title: "Bottleneck", blocks: hasGrid ? [] : searches.map(bottleneckPart) },
    { title: "Steps", blocks: [...steps, isIndicative ? { text: `${MARK_LEGEND}.`, style: "soft" } : null] },
    { title: "Setup", blocks: [setup(result)] },
  ];
}

function targetsOf(searches: readonly Capacity[]): readonly string[] {
  return [...new Set(searches.map(({ target }) => target))];
}

function anchorOf(search: Capacity, searches: readonly Capacity[]): string {
  return `search-${searches.indexOf(search) + 1}`;
}

/** The heat maps of a grid, or else each target's capacity and its curves. */
function pageProof(result: CapacityResult): readonly (Block | null)[] {
  const { thresholds, searches } = result;
  const hasGrid = searches.some(isGridded);
  const curves = hasGrid ? null : latencyCurves("latency", searches, targetsOf(searches));
  const { warnings, notes } = remarksOf(searches);
  return [
    { text: definitionText(thresholds), style: "soft" },
    ...failedSteps(searches).map(({ run, name }) => ({
      text: `The report of the failed step: ${name}`,
      link: `${run}/report.html`,
    })),
    ...[...new Set([...warnings, ...notes])].map((text) => ({ text, style: "warning" }) as const),
    hasGrid
      ? heatMaps(result, (search) => anchorOf(search, searches))
      : tileGrid(searches.map(tile), TILES_PER_ROW_MAX),
    curves,
    curves && { text: CURVES_NOTE, style: "soft" },
  ];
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

/** The use of each resource near the limit; null if it was not measured. */
function bottleneckOf({
  target,
  bottleneck,
}: Capacity): { title: string; facts: (readonly [string, string])[] } | null {
  if (bottleneck === null) return null;
  const { likely, rate, evidence } = bottleneck;
  return {
    title: `${target} at ${formatRate(rate)}: ${likely === null ? "no resource stands out" : `likely ${likely}`}`,
    facts: evidence.map(({ resource, text }) => [resource, text]),
  };
}

function bottleneckPart(search: Capacity): Html | null {
  const part = bottleneckOf(search);
  return part === null ? null : html`<h3>${part.title}</h3>${factTable(part.facts)}`;
}

function stepTable({ steps }: Capacity): Html {
  if (steps.length === 0) return html`<p>No step was completed.</p>`;
  const rows = steps
    .toSorted((a, b) => a.rate - b.rate)
    .map((step) => [
      step.run === null ? formatRate(step.rate) : runLink(step.run, formatRate(step.rate)),
      String(steps.indexOf(step) + 1),
      formatRate(step.throughput),
      latencyText(step.latency, "p50"),
      latencyText(step.latency, "p99"),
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

function setup({ plan, phase, leftOut, tookMs, searches }: CapacityResult): Block {
  const durationsMs = searches.flatMap(({ steps }) => steps.map(({ durationMs }) => durationMs));
  const lengths = new Set([Math.min(...durationsMs), Math.max(...durationsMs)].map((ms) => formatDuration(ms * 1e6)));
  const targets = groups(searches, ({ target }) => target).map(([name, own]) => {
    // A grid can vary the cluster itself, such as its size.
    const clusters = new Set(
      own.flatMap(({ environment }) => (environment ? `${environment.target}, ${pathText(environment)}` : [])),
    );
    return [name, [...clusters].join("; ") || "not started"] as const;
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
        `${host.cpu}, ${coresText(host)}, ${host.platform}, ${host.filesystem}, fsync p99 ${formatDuration(host.fsyncP99Ns)}`,
      ],
      ["faultline", `${host.faultlineVersion} on Node ${host.node}`],
    );
  return { facts };
}
