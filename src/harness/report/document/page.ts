/** Renders a result document as one self-contained page. */

import { statusOf } from "../../model/outcome.ts";
import { policyLines } from "../text/policy.ts";
import { besideStatus } from "../text/status.ts";
import { statusBadge } from "./badge.ts";
import { type Chart, chartFigure } from "./chart.ts";
import { reportPage } from "./frame.ts";
import { type Html, hrefOf, html } from "./html.ts";
import {
  type Block,
  listedEvidence,
  type ResultDocument,
  sectionsFor,
  styled,
  type Text,
  withShortTargets,
} from "./result.ts";
import { dataTable, factTable } from "./table.ts";

const CLASSES = { good: "better", bad: "worse", warning: "doubtful", soft: "soft" } as const;

const STYLE = `
header h1, header p, h2 { overflow-wrap: anywhere; } .doubtful { color: var(--unknown); }
header p { max-width: none; } .facts td:first-child { width: 30%; } :is(.facts, .scroll) + p { margin-top: 12px; }
pre.command { white-space: pre-wrap; overflow-wrap: anywhere; }
`;

export async function resultPage(result: ResultDocument): Promise<string> {
  const document = withShortTargets(result);
  const { name, outcome, headline, command, page: { title, about, style = "" } = {} } = document;
  const sections = await Promise.all(
    sectionsFor("page", document.sections).map(async ({ title, blocks }) => ({
      title,
      body: html`${await Promise.all(blocks.map((block) => (isChart(block) ? chartFigure(block) : blockHtml(block))))}`,
    })),
  );
  const remarks = listedEvidence(document)
    .filter(({ kind, summary }) => kind !== "pass" && summary !== headline)
    .map(({ kind, summary }) =>
      kind === "warning" || kind === "known"
        ? html`<p class="warning">${summary}</p>`
        : html`<p>${statusBadge(statusOf(kind))} ${besideStatus(statusOf(kind), summary)}</p>`,
    );
  const policy = policyLines(outcome).map((line) => html`<p class="soft">${line}</p>`);
  const header = html`${statusBadge(outcome.status)} <span class="soft">${about ?? null}</span>
<h1>${title ?? besideStatus(outcome.status, headline)}</h1>${title === undefined ? null : html`<p>${headline}</p>`}
${remarks}${policy}${sections.flatMap((section) => (section.title === undefined ? section.body : []))}`;
  const repeat = { title: "Repeat", body: command === undefined ? null : html`<pre class="command">${command}</pre>` };
  return reportPage({
    title: `${outcome.status}: ${name}`,
    header,
    sections: [...sections, repeat].flatMap(({ title, body }, i) =>
      title === undefined ? [] : { id: `section-${i}`, title, body },
    ),
    style: STYLE + style,
  });
}

function isChart(block: Block): block is Chart {
  return typeof block !== "string" && "spec" in block;
}

export function blockHtml(block: Exclude<Block, Chart>): Html {
  if (typeof block === "string" || "text" in block) {
    const { text, style } = styled(block);
    return style === "warning" ? html`<p class="warning">${text}</p>` : html`<p>${textHtml(block)}</p>`;
  }
  if ("facts" in block) return factTable(block.facts.map(([name, value]) => [name, textHtml(value)]));
  if ("rows" in block)
    return dataTable(
      block.columns,
      block.rows.map((row) => row.map(textHtml)),
    );
  return block;
}

function textHtml(given: Text): Html {
  const { text, style, link } = styled(given);
  const content = link === undefined ? html`${text}` : html`<a href="${hrefOf(link)}">${text}</a>`;
  if (style === undefined) return content;
  return style === "code" ? html`<code>${content}</code>` : html`<span class="${CLASSES[style]}">${content}</span>`;
}
