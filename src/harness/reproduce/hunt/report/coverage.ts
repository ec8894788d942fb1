/** The sections of a hunt's page on what it exercised, and on what it never reached. */

import { formatCount, plural } from "../../../model/format.ts";
import { type Html, html } from "../../../report/document/html.ts";
import type { Block, ResultSection } from "../../../report/document/result.ts";
import { dataTable } from "../../../report/document/table.ts";
import { percent } from "../../../report/plot/scale.ts";
import type { Coverage, CoverageArea, Unreached } from "../../trials/coverage.ts";
import type { SweepProgress } from "../feedback/site-sweep.ts";
import type { TargetHuntResult } from "../hunt-target.ts";

/** What verifies a kind of each area. */
const VERIFIED: Readonly<Record<CoverageArea, string>> = {
  fault: "took effect",
  check: "reached a verdict",
  operation: "succeeded",
  workload: "was served",
};

const REASONS: Readonly<Record<Unreached["reason"], string>> = {
  unverified: "Planned, but never verified",
  "not-exercised": "Checked, but no history had the case",
  "not-drawn": "In no plan: the hunt was too short, or the target or this host rules them out",
  "needs-application": "In no plan: they need a --plan with a suitable application",
  "needs-load": "In no plan: none had the load or the settings that they check",
  "needs-build": "In no plan: they need a second build from --upgrade-to",
  "never-drawn": "Never drawn by a hunt",
};

export const COVERAGE_STYLE = `
.coverage { columns: 380px; } .coverage .scroll { break-inside: avoid; margin-bottom: 12px; }
.bars { columns: 280px; column-gap: 32px; margin: 8px 0; padding: 0; font-size: 13px; overflow-wrap: anywhere; }
.bars li { display: grid; grid-template-columns: 9em 6em 1fr; gap: 8px; align-items: center; padding: 1px 0; break-inside: avoid; }
.bars i { display: block; height: 10px; border-radius: 2px; background: var(--heat); } .bars span { text-align: right; }
.states { columns: 300px; } .states, .chains { font-size: 14px; overflow-wrap: anywhere; }
@media screen and (max-width: 820px) { .coverage .data tr { grid-template-columns: 3fr 2fr 3fr; } .coverage .data .name { grid-column: auto; } }
`;

export function coverageSections(
  { coverage, states, sweeps = [], fileSweeps = [], pairs }: TargetHuntResult,
  unreached: readonly Unreached[],
): readonly ResultSection[] {
  const exercised = [
    "The number of runs whose plan had each kind, and in how many of them it was verified.",
    coverageTables(coverage),
    stateList(states),
  ];
  const untried = [
    ...sweeps.map((sweep) => untriedSites(sweep, "lock")),
    ...fileSweeps.map((sweep) => untriedSites(sweep, "file")),
  ];
  return [
    { title: "Exercised", blocks: coverage.length === 0 ? ["No run has ended with a verdict."] : exercised },
    { title: "Never reached", blocks: [...unreachedBlocks(unreached), unmetPairs(pairs), ...untried] },
  ];
}

/** What a hunt without findings has put the store through; null if it planned no fault. */
export function faultBars(coverage: readonly Coverage[]): Html | null {
  const faults = rankedIn("fault", coverage);
  if (faults.length === 0) return null;
  const most = Math.max(1, ...faults.map(({ planned }) => planned));
  const bars = faults.map(
    ({ name, planned, verified }) =>
      html`<li>${name}<span class="${verified === 0 ? "doubtful" : "soft"}">${formatCount(verified)} of ${formatCount(planned)}</span><i style="width:${percent(verified / most)}"></i></li>`,
  );
  return html`<figure><h3>Faults that took effect</h3><figcaption>In how many of the runs that planned them.</figcaption><ul class="bars">${bars}</ul></figure>`;
}

/** The kinds of one area, the most often verified first. */
function rankedIn(area: string, coverage: readonly Coverage[]): readonly Coverage[] {
  return coverage
    .filter((row) => row.area === area)
    .sort((a, b) => b.verified - a.verified || a.name.localeCompare(b.name));
}

function coverageTables(coverage: readonly Coverage[]): Html {
  const tables = Object.entries(VERIFIED).flatMap(([area, heading]) => {
    const rows = rankedIn(area, coverage).map(({ name, planned, verified }) => [
      name,
      formatCount(planned),
      formatCount(verified),
    ]);
    return rows.length === 0 ? [] : [dataTable([{ title: area, kind: "name" }, "planned", heading], rows)];
  });
  return html`<div class="coverage">${tables}</div>`;
}

function stateList(states: readonly string[]): Html | null {
  if (states.length === 0) return null;
  return html`<details><summary>${plural(states.length, "state")} reached: whom the faults hit, and what they overlapped</summary>
<ul class="states">${states.map((state) => html`<li>${state}</li>`)}</ul></details>`;
}

/** One line for each state or activity, however many others it has yet to meet. */
function unmetPairs(pairs: TargetHuntResult["pairs"]): Html | null {
  if (pairs === undefined || pairs.unmet.length === 0) return null;
  const lines = [...Map.groupBy(pairs.unmet, ({ first }) => first)].map(
    ([first, unmet]) => html`<li><b>${first}</b> with ${unmet.map(({ second }) => second).join(", ")}</li>`,
  );
  return html`<details><summary>${formatCount(pairs.unmet.length)} of ${plural(pairs.possible, "pair")} have yet to meet</summary>
<ul>${lines}</ul></details>`;
}

function untriedSites({ kind, tried, untried }: SweepProgress, type: "lock" | "file"): Html {
  const known = plural(tried + untried.length, `known ${type} site`);
  return html`<details><summary>${kind} has yet to try ${formatCount(untried.length)} of ${known}</summary>
<ul class="${type === "file" ? "chains" : "states"}">${untried.map((site) => html`<li>${site}</li>`)}</ul></details>`;
}

function unreachedBlocks(unreached: readonly Unreached[]): readonly Block[] {
  return Object.entries(REASONS).flatMap(([reason, heading]) => {
    const areas = Map.groupBy(
      unreached.filter((kind) => kind.reason === reason),
      ({ area }) => area,
    );
    const facts = [...areas].map(([area, kinds]) => [`${area}s`, kinds.map(({ name }) => name).join(", ")] as const);
    return facts.length === 0 ? [] : [html`<h3>${heading}</h3>`, { facts }];
  });
}
