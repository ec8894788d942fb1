/** The frame of a report with plots: a header, a table of contents and sections, in one self-contained page. */

import { foldScript, plotScript } from "../plot/script.ts";
import { PLOT_STYLE } from "../plot/style.ts";
import { htmlDocument } from "./document.ts";
import { type Html, html } from "./html.ts";
import { STYLE } from "./style.ts";

export interface Section {
  /** The id of its heading. */
  readonly id: string;
  readonly title: string;
  /** Null leaves the section out. */
  readonly body: Html | null;
  /** Collapses the section under its title. */
  readonly folded?: boolean;
  /** A few words beside the title of a collapsed section. */
  readonly about?: string;
}

interface Report {
  readonly title: string;
  /** The first screen, with the page's `<h1>`. */
  readonly header: Html;
  readonly sections: readonly Section[];
  /** Further CSS. */
  readonly style?: string;
}

/** The complete HTML document, with the style and the script that `plotGroup` and `dataTable` need. */
export function reportPage({ title, header, sections, style = "" }: Report): string {
  const shown = sections.filter(({ body }) => body !== null);
  const body = html`
<header>${header}</header>
<nav class="contents" aria-label="Contents">${shown.map(({ id, title }) => html`<a href="#${id}">${title}</a> `)}</nav>
<main>
${shown.map(sectionHtml)}</main>`;
  const withoutPlots = shown.some(({ folded }) => folded) ? foldScript : () => null;
  const script = body.markup.includes('data-plots="') ? plotScript() : withoutPlots();
  return htmlDocument({ title, style: STYLE + PLOT_STYLE + style, body, script });
}

function sectionHtml({ id, title, body, folded = false, about }: Section): Html {
  const heading = html`<h2 id="${id}">${title}</h2>`;
  const summary = html`<summary>${heading} <span class="soft">${about ?? null}</span></summary>`;
  return html`<section>${folded ? html`<details>${summary}\n${body}</details>` : html`${heading}\n${body}`}</section>\n`;
}
