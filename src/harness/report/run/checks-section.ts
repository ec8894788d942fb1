/** The report's table of checks: what each found, what it could not check, and which ones the run did not use. */

import { STORE_CHECKS } from "../../checks/catalogue.ts";
import { formatCount, formatDuration } from "../../model/format.ts";
import { sourceName } from "../../model/outcome.ts";
import { traitNotes, traitsOf } from "../../model/store-traits.ts";
import type { CheckResult, Verdict } from "../../model/verdict.ts";
import { evidenceLabel } from "../document/head.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable } from "../document/table.ts";
import { repairText } from "../text/log-repairs.ts";
import { findingText, incidentLinks } from "./incidents/finding-text.ts";
import { checkLabel, type Incident } from "./incidents/incidents.ts";
import { badge } from "./sections.ts";

export function checksSection(verdict: Verdict, incidents: readonly Incident[]): Html {
  const { checks, unusedRepairs = [] } = verdict;
  const repairs = html`<p class="after"><b class="caveat">Not exercised:</b> ${unusedRepairs.map(repairText).join(", ")}</p>`;
  const declared = traitNotes(traitsOf(verdict)).map(
    (note) => html`<p class="after"><b class="caveat">${note}</b></p>`,
  );
  const rows = checks.map((check) => [
    html`${badge(check.verdict)} ${checkLabel(check)}`,
    html`${check.summary} <span class="soft took">(${formatDuration(check.tookMs * 1e6)})</span>${notes(check, verdict, incidents)}`,
  ]);
  const unused = STORE_CHECKS.filter(({ name }) => !checks.some(({ check }) => check === name)).map(
    ({ name, description }, i) => html`${i === 0 ? "" : ", "}<abbr title="${description}">${name}</abbr>`,
  );
  const columns = [
    { title: "check", kind: "name" },
    { title: "result", kind: "text" },
  ] as const;
  return html`${rows.length === 0 ? null : dataTable(columns, rows)}${unusedRepairs.length === 0 ? null : repairs}${declared}
${unused.length === 0 ? null : html`<p class="soft after">Not used in this run: ${unused}.</p>`}`;
}

/** Whether every check passed without a warning, a deviation, an unchecked part, or a waived rule. */
export function hasNoCaveat(verdict: Verdict): boolean {
  const isClean = ({ verdict: kind, unchecked = [], warnings = [], tolerated = [] }: CheckResult): boolean =>
    kind === "valid" && unchecked.length + warnings.length + tolerated.length === 0;
  return verdict.checks.every(isClean) && traitNotes(traitsOf(verdict)).length === 0;
}

function notes(check: CheckResult, { outcome }: Verdict, incidents: readonly Incident[]): readonly Html[] {
  const { findings, findingsTotal, notExercised = [], unchecked = [] } = check;
  // The page's head has the warnings.
  const remarks = outcome.notes.filter(
    (one) => sourceName(one, "check") === check.check && evidenceLabel(one) === "NOTE",
  );
  const own = incidents.filter((incident) => incident.check === check);
  const unlisted = findingsTotal - findings.reduce((sum, { count = 1 }) => sum + count, 0);
  return [
    ...(own.length === 0 ? [] : [incidentLinks(own)]),
    // The findings of a check that did not fail are not violations, so they appear only here.
    ...(own.length > 0 ? [] : findings.map((finding) => findingText(finding, true))),
    ...(unlisted > 0
      ? [html`<span class="soft">${formatCount(unlisted)} more findings are counted but not listed.</span>`]
      : []),
    ...(notExercised.length === 0 ? [] : [html`<b class="caveat">Not exercised:</b> ${notExercised.join(", ")}`]),
    ...remarks.map(({ summary }) => html`<b>Note:</b> ${summary}`),
    ...unchecked.map((text) => html`<b class="caveat">Not checked:</b> ${text}`),
  ].map((note) => html`<div>${note}</div>`);
}
