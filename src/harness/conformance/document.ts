/** The result of a conformance run, as a document. */

import { clip } from "../model/format.ts";
import { issueUrl } from "../model/known-bug.ts";
import { type Html, html } from "../report/document/html.ts";
import type { PagedDocument, ResultDocument } from "../report/document/result.ts";
import { dataTable, folded } from "../report/document/table.ts";
import { TargetNames } from "../report/text/target-names.ts";
import { saveResult } from "../run/series/save-result.ts";
import { redact } from "../secrets/known.ts";
import { type ConformanceResult, differentialsOf, type TargetConformance } from "./conformance.ts";
import { differenceTable, differentialSections } from "./differential/sections.ts";
import { rowsByHarm } from "./harm.ts";
import { conformanceHead } from "./head.ts";
import {
  cellText,
  countsText,
  declarationSection,
  inapplicableLines,
  isForKubernetes,
  linesOf,
  matrixSections,
  NOT_APPLICABLE,
} from "./matrix.ts";
import { type Exchange, type Json, type RowState, stateOf, statusText } from "./result.ts";
import { groupOf } from "./row.ts";
import { detailOf, failedRows, hintsOf, noteOf, type ProfileVerdict, type RowResult } from "./verdict.ts";

const ORDER: readonly RowState[] = ["wrong", "crashing", "hanging", "unsupported", "not-tested", "supported"];
const ANSWER_CLASSES = { yes: "valid", no: "invalid", unknown: "unknown" } as const;
/** JSON up to this length stays on one line. */
const INLINE_MAX_CHARACTERS = 40;
const FAILURES_EXPANDED = 4;
const DETAIL_MAX_CHARACTERS = 200;

const STYLE = `
.store b, .row summary { overflow-wrap: anywhere; }
.store { margin: 12px 0; } .store p { margin: 6px 0 0; max-width: none; } .store b { font-size: 17px; }
.store .badge { color: var(--badge-ink); }
.is-supported { color: var(--valid); } .is-wrong, .is-hanging, .is-crashing { color: var(--invalid); font-weight: 600; }
.is-unsupported { color: var(--unknown); } .is-not-tested { color: var(--soft); }
.matrix a { text-decoration: none; } .matrix a:hover { text-decoration: underline; }
.matrix td, .matrix th { text-align: left; white-space: normal; } .matrix .name span { font-weight: 400; }
.tag { white-space: nowrap; font-size: 11px; border: 1px solid var(--line); border-radius: 4px; padding: 0 4px; color: var(--soft); }
.row { margin: 0; padding: 6px 10px; background: var(--card); border: 1px solid var(--line); }
.row + .row { border-top: 0; } h3 + .row { margin-top: 6px; } .row > div { scroll-margin-top: 90px; }
.row .note { display: block; font-size: 13px; margin-left: 1.1em; }
.exchange { display: grid; grid-template-columns: repeat(auto-fit, minmax(260px, 1fr)); gap: 0 8px; margin-top: 10px; }
.exchange > div { min-width: 0; } .exchange span { font-size: 12px; color: var(--soft); }
.exchange pre { margin: 2px 0 4px; background: var(--page); font-size: 12px; white-space: pre-wrap; overflow-wrap: anywhere; }
.exchange.failed > div:last-child pre { border-color: var(--invalid); }
`;

/** Writes report.html into the folder that `folder` makes ready, unless no target could be tested. */
export async function saveConformance(
  result: ConformanceResult,
  command: string,
  folder: () => string,
): Promise<ResultDocument> {
  const document = conformanceDocument(result, command);
  if (result.targets.length === 0) return document;
  const saved = await saveResult(document, { folder, page: "report.html" });
  return { ...saved, json: { ...saved.json, report: saved.report ?? null } };
}

export function conformanceDocument(result: ConformanceResult, command: string): PagedDocument {
  const { outcome } = result;
  const written = result.targets.map(({ target }) => target);
  const targets = new TargetNames(written).shorten(result.targets);
  const differentials = targets.flatMap(differentialsOf);
  const differences = differentials.map((one) => differenceTable(one, one.target));
  const stores = targets.map(({ target, description, build }) => ({
    name: description,
    build,
    role: targets.length > 1 ? target : undefined,
  }));
  const only = ["page"] as const;
  return {
    name: "conformance",
    outcome,
    ...conformanceHead(result),
    command,
    json: { command, report: null, targets: result.targets },
    targets: written,
    page: {
      provenance: { stores, about: "conformance test" },
      proof: [failureTable(targets), ...differences, ...targets.map(card)],
      style: STYLE,
    },
    sections: [
      ...matrixSections(targets),
      ...differentials.flatMap((one) => differentialSections(one, one.target)),
      ...targets.flatMap((one) => declarationSection(one, only)),
      { only, title: "All rows", blocks: [targets.length > 1 ? matrix(targets) : null] },
      ...targets.map((one, i) => ({ only, title: one.target, blocks: [details(one, i)] })),
      { only, title: "About this report", blocks: [about()] },
    ],
  };
}

/** The rows that fail their targets, each linked to its request and responses; null if there are none. */
function failureTable(targets: readonly TargetConformance[]): Html | null {
  const failed = targets.flatMap((one, index) => failedRows(one).map((row) => ({ ...row, target: one.target, index })));
  const rows = rowsByHarm(failed).map((row) => {
    const detail = [clip(redact(detailOf(row)), DETAIL_MAX_CHARACTERS), ...hintsOf(row)].join(". ");
    return [
      html`<a href="#${row.index}-${row.id}"><code>${row.id}</code></a><br>${row.title}`,
      html`<span class="is-${stateOf(row)}">${statusText(stateOf(row))}</span> on ${row.target}<br>${detail}`,
    ];
  });
  const columns = [
    { title: "row", kind: "text" },
    { title: "result", kind: "text" },
  ] as const;
  return rows.length === 0 ? null : folded(rows, FAILURES_EXPANDED, "rows", (some) => dataTable(columns, some));
}

function card(one: TargetConformance): Html {
  const verdict = ({ answer, summary, profile }: ProfileVerdict): Html =>
    html`<p><span class="badge ${ANSWER_CLASSES[answer]}">${answer}</span> ${summary}${
      profile === one.profile ? html` <span class="tag">its selected rows decide the outcome</span>` : null
    }</p>`;
  return html`<div class="tile store"><b>${one.target}</b><span>${one.description}: ${countsText(one)}</span>
${one.verdicts.map(verdict)}${inapplicableLines(one).map((text) => html`<p class="soft">${text}</p>`)}</div>`;
}

function tagOf(line: readonly (RowResult | undefined)[]): Html | null {
  return isForKubernetes(line) ? html` <span class="tag">Kubernetes</span>` : null;
}

function matrix(targets: readonly TargetConformance[]): Html {
  const rows = [...Map.groupBy(linesOf(targets), ({ row }) => groupOf(row))].flatMap(([heading, lines]) => [
    { heading },
    ...lines.map(({ row, results }) => [
      html`<code>${row.id}</code>${tagOf(results)}<br><span class="soft">${row.title}</span>`,
      ...results.map((result, i) =>
        result === undefined
          ? html`<span class="soft">${NOT_APPLICABLE}</span>`
          : html`<a class="is-${stateOf(result)}" href="#${i}-${result.id}">${cellText(result)}</a>`,
      ),
    ]),
  ]);
  const columns = [{ title: "row", kind: "name" } as const, ...targets.map(({ target }) => target)];
  return html`<div class="matrix">${dataTable(columns, rows)}</div>`;
}

function details({ rows, profile }: TargetConformance, target: number): Html {
  const rank = ({ profiles }: RowResult): number => (profiles.includes(profile) ? 0 : 1);
  const parts = ORDER.flatMap((status) => {
    const those = rowsByHarm(rows)
      .filter((row) => stateOf(row) === status)
      .sort((a, b) => rank(a) - rank(b));
    if (those.length === 0) return [];
    return html`<h3 class="is-${status}">${those.length} ${statusText(status)}</h3>
${those.map((row) => rowDetails(row, target))}`;
  });
  return html`${parts}`;
}

function rowDetails(result: RowResult, target: number): Html {
  const { id, title, exchanges, exemption } = result;
  const [status, detail] = [stateOf(result), detailOf(result)];
  const url = exemption?.bug === undefined ? null : issueUrl(exemption.bug);
  const issue = url === null ? null : html` <a href="${url}">Read the issue</a>`;
  const note = html`<span class="note ${status === "supported" ? "soft" : `is-${status}`}">${noteOf(result)}${issue}</span>`;
  // Show the decisive exchange first, and fold those that led up to it.
  const last = status === "supported" || status === "not-tested" ? undefined : exchanges.at(-1);
  const earlier = (last === undefined ? exchanges : exchanges.slice(0, -1)).map((one) => exchange(one, false));
  const before = html`<details><summary class="soft">The exchanges before it</summary>${earlier}</details>`;
  const body =
    last === undefined ? html`${earlier}` : html`${exchange(last, true)}${earlier.length > 0 ? before : null}`;
  return html`<details class="row"><summary><code>${id}</code>${tagOf([result])} ${title}${detail === "" ? null : note}</summary>
<div id="${target}-${id}">${exchanges.length === 0 ? html`<p class="soft">No exchange was recorded.</p>` : body}</div></details>
`;
}

function exchange({ method, request, expected, actual }: Exchange, hasFailed: boolean): Html {
  const part = (label: string, text: string): Html => html`<div><span>${label}</span><pre>${text}</pre></div>`;
  return html`<div class="exchange${hasFailed ? " failed" : ""}">${[
    part(`${method} request`, jsonText(request)),
    part("expected, as etcd responds", expected === null ? "any successful response" : jsonText(expected)),
    part("actual", jsonText(actual)),
  ]}</div>`;
}

/** Indented JSON, in which short parts stay on one line. */
function jsonText(value: Json, indent = ""): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const isList = Array.isArray(value);
  const parts = Object.entries(value).map(
    ([name, one]) => `${isList ? "" : `${name}: `}${jsonText(one, `${indent} `)}`,
  );
  const [open, close] = isList ? "[]" : "{}";
  const inline = `${open}${parts.join(", ")}${close}`;
  if (inline.length <= INLINE_MAX_CHARACTERS) return inline;
  return `${open}\n${parts.map((part) => `${indent} ${part}`).join(",\n")}\n${indent}${close}`;
}

function about(): Html {
  return html`<ul>
<li><b class="is-supported">supported</b>: every compared field was as etcd returns it.</li>
<li><b class="is-unsupported">unsupported</b>: the store returned an error for a request that etcd accepts.</li>
<li><b class="is-wrong">wrong</b>: the store accepted a request, and responded differently from etcd or ignored it.</li>
<li><b class="is-hanging">hanging</b>: the row got no response, and none on a new cluster either.</li>
<li><b class="is-crashing">crashing</b>: a member crashed during the row.</li>
<li><b class="is-not-tested">not tested</b>: the row did not run, or got no response once. That is never a pass.</li>
</ul>
<p>An expected response lists only the fields that were compared. An actual one omits fields that have their default value.
Rows under load can miss a rare race, and no row partitions the network.</p>`;
}
