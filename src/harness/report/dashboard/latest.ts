import { type Evidence, evidenceOf, statusOf } from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun, testedBuild } from "../../model/suite-run.ts";
import { type Html, html } from "../html.ts";
import { type PageLinks, pageLink } from "./links.ts";
import { type RunRow, type SuiteTable, streakOf } from "./table.ts";
import { countsOf, dayOf, lengthOf, machineTrouble, momentOf, nightBadge } from "./text.ts";

/** What whoever opens the page in the morning came for: what broke last night, since when, and the command that repeats it. */
export function newestNight({ suite, nights, rows }: SuiteTable, links: PageLinks): Html {
  const [night] = nights;
  const trouble = machineTrouble(night);
  const rowsWith = (outcome: SuiteEntry["outcome"]): readonly RunRow[] =>
    rows.filter(({ runs }) => runs[0]?.outcome === outcome);
  const known = rowsWith("known");
  return html`<header>
${nightBadge(night)} <span class="soft">${suite} · <time datetime="${night.startedAt}">${momentOf(night)}</time></span>
<h1>${night.headline}</h1>
<p class="soft">${countsOf(night)} · took ${lengthOf(night)} · faultline ${night.faultlineVersion}</p>
${trouble === "" ? null : html`<p class="warning">Noisy host, against earlier suite runs: ${trouble}. The metrics of this run are less reliable.</p>`}
${findingsOf(night).map(findingCard)}${[...rowsWith("failed"), ...rowsWith("inconclusive")].map((row) => runCard(row, nights, links))}
${
  known.length === 0
    ? null
    : html`<details><summary>Known failures: ${known.length}</summary>${known.map((row) => runCard(row, nights, links))}</details>`
}
</header>
`;
}

/** What no run's card shows: regressions, thresholds on the baseline, missing shards, and warnings. */
function findingsOf({ outcome, runs }: SuiteRun): readonly Evidence[] {
  const subjects = new Set(runs.filter((run) => run.outcome !== "skipped").map(runSubject));
  return (outcome === undefined ? [] : evidenceOf(outcome)).filter(
    ({ kind, subject }) => kind === "warning" || (statusOf(kind) !== "PASS" && !subjects.has(subject)),
  );
}

function findingCard({ subject, kind, summary, details = [] }: Evidence): Html {
  const word = kind === "warning" ? "Warning" : statusOf(kind);
  return html`<article class="run ${word === "FAIL" ? "failed" : "inconclusive"}"><h2>${word}: ${subject}</h2>
<p>${summary}</p>${details.length === 0 ? null : html`<pre>${details.join("\n")}</pre>`}</article>
`;
}

function runCard(row: RunRow, nights: readonly SuiteRun[], links: PageLinks): Html {
  const run = row.runs[0] as SuiteEntry;
  return html`<article class="run ${run.outcome}"><h2>${row.label}</h2>
<p>${run.headline} ${pageLink(run, links)}</p>
${since(row, nights)}<pre>${run.command}</pre></article>
`;
}

function since(row: RunRow, nights: readonly SuiteRun[]): Html | null {
  const streak = streakOf(row);
  if (streak === null) return null;
  const { failures, firstFailed, lastPassed } = streak;
  const versionIn = (column: number): string =>
    testedBuild(row.runs[column] as SuiteEntry, nights[column] as SuiteRun) ?? "an unknown build";
  const first = dayOf(nights[firstFailed] as SuiteRun);
  const howLong = failures === 1 ? "New" : `Failed in ${failures} nights, since ${first}`;
  if (lastPassed === null) return html`<p class="soft">${howLong}; it never passed before.</p>`;
  const [before, after] = [versionIn(lastPassed), versionIn(firstFailed)];
  const builds = before === after ? `the same build, ${after}` : `then ${before}, now ${after}`;
  return html`<p class="soft">${howLong}; last passed ${dayOf(nights[lastPassed] as SuiteRun)}: ${builds}.</p>
`;
}
