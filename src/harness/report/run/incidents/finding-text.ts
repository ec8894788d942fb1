/** Mentions findings and incidents in running text. */

import { clip } from "../../../model/format.ts";
import { type PrecedingFault, precedingText } from "../../../model/preceding-fault.ts";
import type { Finding } from "../../../model/verdict.ts";
import { RUN_FILES } from "../../../stored/run-files.ts";
import { type Html, html } from "../../document/html.ts";
import type { Incident } from "./incidents.ts";

const LINKS_MAX = 8;
/** The signatures of two races may differ only at their ends. */
const SIGNATURE_MAX_CHARACTERS = 200;

/** A finding's text, and where its operations are if `withIds` or if they are in another tool's file. */
export function findingText({ text, operations, sources }: Finding, withIds: boolean, maxCharacters = 400): Html {
  const ids = withIds && operations.length > 0 ? `operations ${operations.join(", ")} in ${RUN_FILES.history}` : null;
  const where = sources?.map(({ file, line }) => `${file}:${line}`).join(", ") ?? ids;
  return html`${clip(text, maxCharacters)}${where === null ? null : html` <span class="soft">${clip(where, 160)}</span>`}`;
}

/** The bold words that date an incident by a fault. */
export function precedingHtml(preceding: PrecedingFault): Html {
  return html`<b>${clip(precedingText(preceding), 120)}</b>`;
}

/** Links to the first few incidents. */
export function incidentLinks(incidents: readonly Incident[]): Html {
  const links = incidents
    .slice(0, LINKS_MAX)
    .map((incident) => html`<a href="#${incident.id}">${incident.number}. ${linkText(incident)}</a> `);
  return html`<span class="links">${links}</span>`;
}

function linkText({ title, logged, crash }: Incident): string {
  if (logged === undefined || crash !== undefined) return clip(title, 60);
  return clip(`${logged.member}: ${logged.signature}`, SIGNATURE_MAX_CHARACTERS);
}
