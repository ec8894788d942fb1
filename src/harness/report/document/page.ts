/** Renders a result document as one self-contained page. */

import { statusBadge } from "./badge.ts";
import { type Chart, chartFigure } from "./chart.ts";
import { reportPage } from "./frame.ts";
import { caveatSection, evidenceLabel, evidenceText, type HeadSource, headOf, splitAtCode } from "./head.ts";
import { type Html, hrefOf, html } from "./html.ts";
import { provenanceHtml } from "./provenance.ts";
import {
  type Block,
  isListing,
  listedEvidence,
  type NextStep,
  type ResultDocument,
  sectionsFor,
  styled,
  type Text,
  withShortTargets,
} from "./result.ts";
import { dataTable, factTable } from "./table.ts";

const CLASSES = { good: "better", bad: "worse", warning: "doubtful", soft: "soft" } as const;

type LinkedStep = NextStep & { readonly link?: Html };

const STYLE = `
h2 { overflow-wrap: anywhere; } .facts td:first-child { width: 30%; }
.chart.narrow { display: none; } .chart.narrow svg { min-width: 0; max-width: 420px; }
@media screen and (max-width: 820px) { .chart.narrow { display: block; } .chart:has(+ .narrow) { display: none; } }
`;

export async function resultPage(result: ResultDocument): Promise<string> {
  const document = withShortTargets(result);
  const { name, command, page: { style = "", proof = [] } = {} } = document;
  const head = headOf(document);
  const sections = await Promise.all(
    sectionsFor("page", [...document.sections, caveatSection(head)]).map(async ({ title, blocks, folded }) => ({
      title,
      folded: folded === true,
      body: await blocksHtml(blocks),
    })),
  );
  const [own] = sectionsFor("page", [{ blocks: proof }]);
  // Without a proof of the document, the head lists the reasons, and no picture stands for those.
  const source = own === undefined || document.proof === undefined ? document : { ...document, proof: [] };
  const figure = own === undefined ? null : await blocksHtml(own.blocks);
  const next = (document.next ?? []).map((step) => linkedStep(step, sections));
  const header = html`${headHtml(document.next === undefined ? source : { ...source, next }, figure)}${sections.flatMap((section) => (section.title === undefined ? section.body : []))}`;
  const details = { title: "Details", body: detailsHtml(document) };
  const repeat = { title: "Repeat", body: command === undefined ? null : html`<pre class="command">${command}</pre>` };
  return reportPage({
    title: `${head.status}: ${name}`,
    header,
    sections: [...sections, details, repeat].flatMap(({ title, ...section }, i) =>
      title === undefined ? [] : { id: sectionId(i), title, ...section },
    ),
    style: STYLE + style,
  });
}

function sectionId(index: number): string {
  return `section-${index}`;
}

/** A step that leads to one of the page's own `sections` gets a link to it, instead of sending the reader here. */
function linkedStep(step: NextStep, sections: readonly { readonly title: string | undefined }[]): LinkedStep {
  const { onPage } = step;
  const index = sections.findIndex(({ title }) => title === onPage?.section);
  if (onPage === undefined || index < 0) return step;
  return { text: onPage.text, link: html` <a href="#${sectionId(index)}">${onPage.section}</a>, below.` };
}

/** The head with the page's `<h1>`. `figure` and `values` follow the proof, for what only a page can show. */
export function headHtml(document: HeadSource, figure: Html | null = null, values: Html | null = null): Html {
  const { status, sentence, reasons, proof, measured, waivers, caveat, warnings, next, isNextFirst } = headOf(document);
  const cautions = html`${caveat === null ? null : html`<p class="soft">${caveat}</p>`}${warnings.map((text) => html`<p class="warning">${text}</p>`)}`;
  const sentences = measuredHtml(measured);
  // The reader of a pass may not look beyond its table or picture, so what qualifies it comes first.
  const isPass = status === "PASS";
  const blocks = proof.map(blockHtml);
  const steps = next.map(stepHtml);
  const opening = isPass ? html`${sentences}${cautions}${blocks}` : html`${blocks}${isNextFirst ? null : sentences}`;
  return html`${titleHtml(document, statusBadge(status), sentence)}
${reasons.flatMap(({ status, text }) => (text === null ? [] : html`<p>${statusBadge(status)} ${text}</p>`))}
${opening}${figure}${isNextFirst ? html`${steps}${sentences}` : null}${values}${waivers.map((line) => html`<p class="soft">${line}</p>`)}
${isPass ? null : cautions}${isNextFirst ? null : steps}`;
}

function measuredHtml(sentences: readonly string[]): Html | null {
  const items = sentences.map((text) => html`<li>${text}</li>`);
  return items.length === 0 ? null : html`<ul class="measured">${items}</ul>`;
}

function titleHtml({ page }: HeadSource, badge: Html, sentence: string): Html {
  const { title, description } = page ?? {};
  const about = page === undefined ? null : provenanceHtml(page.provenance);
  if (title !== undefined && description !== undefined)
    return html`<h1 class="described">${title} <span>${description}</span></h1><p class="soft">${about}</p>
<p class="verdict">${badge} <b>${sentence}</b></p>`;
  return html`${badge} ${about}
<h1>${title ?? sentence}</h1>${title === undefined ? null : html`<p>${sentence}</p>`}`;
}

/** The step with the index 0 begins with "Next". */
export function stepHtml({ text, details = [], command, link }: LinkedStep, index: number): Html {
  const parts = splitAtCode(text).map((part, i) => (i % 2 === 0 ? html`${part}` : html`<code>${part}</code>`));
  return html`<p class="next">${index === 0 ? html`<b>Next:</b> ` : null}${parts}${link ?? null}</p>${details.length === 0 ? null : html`<pre>${details.join("\n")}</pre>`}${command === undefined ? null : html`<pre class="command">${command}</pre>`}`;
}

/** The reasons and warnings that did not fit into the head, and the notes. */
function detailsHtml(document: ResultDocument): Html | null {
  const notes = listedEvidence(document).filter((one) => evidenceLabel(one) === "NOTE");
  const head = headOf(document);
  const all = [...head.rest.filter(({ kind }) => kind !== "pass"), ...notes];
  const rows = [
    ...all.map((one) => [evidenceLabel(one), evidenceText(one)] as const),
    ...head.notes.map((text) => ["NOTE", text] as const),
  ];
  return rows.length === 0 ? null : factTable(rows);
}

async function blocksHtml(blocks: readonly Block[]): Promise<Html> {
  return html`${await Promise.all(blocks.map((block) => (isChart(block) ? chartFigure(block) : blockHtml(block))))}`;
}

function isChart(block: Block): block is Chart {
  return typeof block !== "string" && "spec" in block;
}

export function blockHtml(block: Exclude<Block, Chart>): Html {
  if (typeof block === "string" || "text" in block) {
    const { text, style } = styled(block);
    if (isListing(block)) return html`<pre class="command">${text}</pre>`;
    if (style === "warning") return html`<p class="warning">${text}</p>`;
    return style === "soft" ? html`<p class="soft">${textHtml(block)}</p>` : html`<p>${textHtml(block)}</p>`;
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
  const { text, style, link, url } = styled(given);
  const href = link === undefined ? url : hrefOf(link);
  const content = href === undefined ? html`${text}` : html`<a href="${href}">${text}</a>`;
  if (style === undefined) return content;
  return style === "code" ? html`<code>${content}</code>` : html`<span class="${CLASSES[style]}">${content}</span>`;
}
