/** The dashboard's header: the result of a suite's latest run, and its unresolved regressions. */

import type { SeriesStanding } from "../../metrics/trends/standing.ts";
import { type Evidence, evidenceOf, statusOf } from "../../model/outcome.ts";
import { hasRule } from "../../model/qualifier-kinds.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { caveatDetails, qualifiedSummary } from "../text/caveats.ts";
import { policyLines } from "../text/policy.ts";
import { SUSPECTED_SUBJECT, UNCHECKED_SUBJECT } from "../text/regression.ts";
import { entryHeadline } from "../text/suite-answer.ts";
import { suiteCaveats } from "../text/suite-caveats.ts";
import { isActionable } from "../text/warnings.ts";
import { leadOf, suiteHead } from "./head.ts";
import { issueLinks, type ReportLinks, reportLink } from "./links.ts";
import { onsetsCard } from "./onsets.ts";
import { openLimitsCard, type PairedLead, type PairedStanding } from "./paired.ts";
import { type ChartOf, regressionSubject, regressionsCard, type SuiteStanding } from "./regressions.ts";
import { type RunRow, type SuiteTable, streakText } from "./table.ts";

export interface SuiteCharts {
  readonly idOf: ChartOf;
  /** These draw charts for the head, which the rest of the page then leaves out. */
  readonly draw: (series: SeriesStanding) => Html | null;
  readonly drawPaired: (lead: PairedLead) => Html | null;
  /** The trends that follow a head which is not about a regression. */
  readonly overview: () => Html | null;
}

/** The head and its trends, then the other failures with their commands, unresolved regressions and warnings. */
export function latestSuiteRun(
  table: SuiteTable,
  standing: SuiteStanding,
  paired: PairedStanding,
  charts: SuiteCharts,
  links: ReportLinks,
): Html {
  const { suiteRuns, rows } = table;
  const lead = leadOf(table, standing, paired, links);
  const cardsOf = (outcome: SuiteEntry["outcome"]): readonly Html[] =>
    rows
      .filter((row) => row !== lead.row && row.runs[0]?.outcome === outcome)
      .map((row) => runCard(row, suiteRuns, links));
  const known = standing.latest.runs.filter(({ outcome }) => outcome === "known");
  const isSuspicionShown = standing.suspected.length === 1 && lead.series === standing.suspected[0];
  const findings = findingsOf(standing, paired).filter(
    (one) => !hasRule(one, "shownAs", "caveat") && !(isSuspicionShown && one.subject === SUSPECTED_SUBJECT),
  );
  const caveats = caveatDetails(suiteCaveats(standing.latest));
  const reasons = findings.filter(({ kind }) => kind !== "warning");
  const notes = notesOf(standing.latest, findings);
  const pairedChart = lead.paired === undefined ? null : charts.drawPaired(lead.paired);
  const chart = lead.series === undefined ? pairedChart : charts.draw(lead.series);
  return html`<header>
${suiteHead(lead, standing, paired, chart)}${chart === null ? charts.overview() : null}
${onsetsCard(standing.latest)}${reasons.map(findingCard)}${cardsOf("failed")}${openLimitsCard(paired, lead.paired, links)}${regressionsCard(standing, paired, charts.idOf, links)}${cardsOf("inconclusive")}
${warningCards(findings.filter(isActionable))}
${known.length === 0 ? null : html`<details><summary>Known failures: ${known.length} ${issueLinks(known)}</summary>${cardsOf("known")}</details>`}
${caveats.length === 0 ? null : html`<details><summary>Caveats</summary>${caveats.map((text) => html`<p>${text}</p>`)}</details>`}
${notes.length === 0 ? null : html`<details><summary>Notes: ${notes.length}</summary>${notes.map((note) => html`<p>${note}</p>`)}</details>`}
</header>
`;
}

/** The waivers that the head leaves out, and the warnings that call for no action. */
function notesOf({ outcome }: SuiteRun, findings: readonly Evidence[]): readonly string[] {
  const remarks = findings.filter((one) => one.kind === "warning" && !isActionable(one));
  return [
    ...(outcome === undefined ? [] : policyLines(outcome, { countsKnown: true }).details),
    ...remarks.map((remark) => `${remark.subject}: ${qualifiedSummary(remark)}`),
  ];
}

/** The evidence that no other card shows: baseline thresholds, missing shards and warnings. */
function findingsOf(
  { latest: { outcome, runs }, open }: SuiteStanding,
  { limits }: PairedStanding,
): readonly Evidence[] {
  const subjects = new Set(runs.filter((run) => run.outcome !== "skipped").map(runSubject));
  // The card of the regressions also says how many metrics were not checked.
  const regressions = new Set([
    ...open.map(regressionSubject),
    ...limits.map(({ subject }) => subject),
    UNCHECKED_SUBJECT,
  ]);
  return (outcome === undefined ? [] : evidenceOf(outcome))
    .filter(({ subject }) => !regressions.has(subject))
    .filter(({ kind, subject }) => kind === "warning" || (statusOf(kind) !== "PASS" && !subjects.has(subject)));
}

/** Several warnings about one subject are collapsed, because a hunt has enough of them to fill the first screen. */
function warningCards(warnings: readonly Evidence[]): readonly Html[] {
  const subjects = new Set(warnings.map(({ subject }) => subject));
  return [...subjects].map((subject) => {
    const cards = warnings.filter((warning) => warning.subject === subject).map(findingCard);
    if (cards.length === 1) return html`${cards}`;
    return html`<details><summary>Warnings of ${subject}: ${cards.length}</summary>${cards}</details>`;
  });
}

function findingCard(finding: Evidence): Html {
  const { subject, kind, details = [] } = finding;
  const word = kind === "warning" ? "Warning" : statusOf(kind);
  return html`<article class="run ${word === "FAIL" ? "failed" : "inconclusive"}"><h2>${word}: ${subject}</h2>
<p>${qualifiedSummary(finding)}</p>${details.length === 0 ? null : html`<pre>${details.join("\n")}</pre>`}</article>
`;
}

function runCard(row: RunRow, suiteRuns: readonly SuiteRun[], links: ReportLinks): Html {
  const run = row.runs[0] as SuiteEntry;
  const streak = streakText(row, suiteRuns);
  return html`<article class="run ${run.outcome}"><h2>${row.label}</h2>
<p>${entryHeadline(run)} ${reportLink(run, links)} ${issueLinks([run])}</p>
${streak === null ? null : html`<p class="soft">${streak}</p>`}<pre>${run.shrinkCommand ?? run.command}</pre></article>
`;
}
