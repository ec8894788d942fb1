/** The dashboard's header: the open regressions, and the result of the latest suite run. */
import { isSameSource } from "../../model/build.ts";
import { plural } from "../../model/format.ts";
import { type Evidence, evidenceOf, statusOf } from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun, testedBuild } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { policyLines } from "../text/policy.ts";
import { type ReportLinks, reportLink } from "./links.ts";
import { type ChartOf, regressionsCard, type SuiteStanding } from "./regressions.ts";
import { type RunRow, type SuiteTable, streakOf } from "./table.ts";
import { countsOf, dayOf, durationOf, hostNoiseText, startTimeOf, suiteRunBadge } from "./text.ts";

/** The open regressions, then what failed in the latest suite run, since when, and the commands that reproduce it. */
export function latestSuiteRun(
  { suite, suiteRuns, rows }: SuiteTable,
  standing: SuiteStanding,
  chartOf: ChartOf,
  links: ReportLinks,
): Html {
  const [suiteRun] = suiteRuns;
  const noise = hostNoiseText(suiteRun);
  const rowsWith = (outcome: SuiteEntry["outcome"]): readonly RunRow[] =>
    rows.filter(({ runs }) => runs[0]?.outcome === outcome);
  const policy = suiteRun.outcome === undefined ? [] : policyLines(suiteRun.outcome);
  const known = rowsWith("known");
  const findings = findingsOf(standing);
  const reasons = findings.filter(({ kind }) => kind !== "warning");
  const warnings = findings.filter(({ kind }) => kind === "warning");
  return html`<header>
${suiteRunBadge(suiteRun)} <span class="soft"><time datetime="${suiteRun.startedAt}">${startTimeOf(suiteRun)}</time></span>
<h1>${suite}: ${countsOf(suiteRun)}${standing.open.length === 0 ? "" : `; ${plural(standing.open.length, "open regression")}`}</h1>
${suiteRun.outcome === undefined && suiteRun.exitCode !== 0 ? html`<p>${suiteRun.headline}</p>` : null}<p class="soft">Took ${durationOf(suiteRun)} · faultline ${suiteRun.faultlineVersion}</p>
${policy.map((line) => html`<p class="soft">${line}</p>`)}${regressionsCard(standing, chartOf)}${noise === "" ? null : html`<p class="warning">Noisy host: ${noise}. The metrics of this run are less reliable.</p>`}
${reasons.map(findingCard)}${[...rowsWith("failed"), ...rowsWith("inconclusive")].map((row) => runCard(row, suiteRuns, links))}
${warningCards(warnings)}${
  known.length === 0
    ? null
    : html`<details><summary>Known failures: ${known.length}</summary>${known.map((row) => runCard(row, suiteRuns, links))}</details>`
}
</header>
`;
}

/** The evidence that no other card shows: baseline thresholds, missing shards and warnings. */
function findingsOf({ latest: { outcome, runs }, open }: SuiteStanding): readonly Evidence[] {
  const subjects = new Set(runs.filter((run) => run.outcome !== "skipped").map(runSubject));
  const regressions = new Set(open.map(({ run, series }) => `${series.metric} of ${runSubject(run)}`));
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

function findingCard({ subject, kind, summary, details = [] }: Evidence): Html {
  const word = kind === "warning" ? "Warning" : statusOf(kind);
  return html`<article class="run ${word === "FAIL" ? "failed" : "inconclusive"}"><h2>${word}: ${subject}</h2>
<p>${summary}</p>${details.length === 0 ? null : html`<pre>${details.join("\n")}</pre>`}</article>
`;
}

function runCard(row: RunRow, suiteRuns: readonly SuiteRun[], links: ReportLinks): Html {
  const run = row.runs[0] as SuiteEntry;
  return html`<article class="run ${run.outcome}"><h2>${row.label}</h2>
<p>${run.headline} ${reportLink(run, links)}</p>
${since(row, suiteRuns)}<pre>${run.command}</pre></article>
`;
}

function since(row: RunRow, suiteRuns: readonly SuiteRun[]): Html | null {
  const streak = streakOf(row);
  if (streak === null) return null;
  const { failures, firstFailed, lastPassed } = streak;
  const versionIn = (column: number): string =>
    testedBuild(row.runs[column] as SuiteEntry, suiteRuns[column] as SuiteRun) ?? "an unknown build";
  const first = dayOf(suiteRuns[firstFailed] as SuiteRun);
  const howLong = failures === 1 ? "New failure" : `Failed in ${failures} suite runs, since ${first}`;
  if (lastPassed === null) return html`<p class="soft">${howLong}; it has never passed.</p>`;
  const [before, after] = [versionIn(lastPassed), versionIn(firstFailed)];
  const passedBuild = row.runs[lastPassed]?.build;
  const failedBuild = row.runs[firstFailed]?.build;
  const wasRebuilt = passedBuild !== undefined && failedBuild !== undefined && !isSameSource(passedBuild, failedBuild);
  const ofSameName = wasRebuilt ? `with another build of ${after}` : `with the same build, ${after}`;
  const builds = before === after ? ofSameName : `with ${before}; first failed with ${after}`;
  return html`<p class="soft">${howLong}; last passed ${dayOf(suiteRuns[lastPassed] as SuiteRun)} ${builds}.</p>
`;
}
