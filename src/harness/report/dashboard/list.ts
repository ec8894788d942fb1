/** The dashboard's list of all suite runs. */
import { type Evidence, headlineOf, leadingReason } from "../../model/outcome.ts";
import { qualifiedText } from "../../model/qualifier-kinds.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { qualifiedSummary } from "../text/caveats.ts";
import { distinctWarnings } from "../text/series-warnings.ts";
import { entryHeadline, suiteAnswer } from "../text/suite-answer.ts";
import { passAnswer } from "../text/suite-pass.ts";
import { type ReportLinks, reportLink, reportLinks, suiteRunId } from "./links.ts";
import { entriesOf } from "./table.ts";
import { countsOf, durationOf, labelledTimeOf, noiseOf, suiteRunBadge } from "./text.ts";

/** Number of suite runs that are shown expanded; older ones are collapsed. */
const EXPANDED = 14;
/**
 * Maximum number of failed runs listed per suite run; `FAILED_TOTAL_MAX` limits the whole list. The grid shows all of
 * them.
 */
const FAILED_PER_SUITE_RUN_MAX = 5;
const FAILED_TOTAL_MAX = 600;
/** Likewise for warnings. Those about a regression are always listed. */
const WARNINGS_PER_SUITE_RUN_MAX = 10;
const WARNINGS_TOTAL_MAX = 600;
/** More links to reports are collapsed. */
const REPORTS_EXPANDED = 4;

/** Every suite run, with its failed runs, its warnings and its reports. `suiteRuns` must be newest first. */
export function suiteRunList(suiteRuns: readonly SuiteRun[], links: ReportLinks): Html {
  let left = FAILED_TOTAL_MAX;
  let warningsLeft = WARNINGS_TOTAL_MAX;
  const items = suiteRuns.map((suiteRun) => {
    const failed = suiteRun.runs.filter(({ outcome }) => outcome === "failed");
    const shown = failed.slice(0, Math.min(FAILED_PER_SUITE_RUN_MAX, left));
    left -= shown.length;
    const warnings = distinctWarnings(suiteRun.outcome?.notes ?? []);
    const warningsMax = Math.max(0, Math.min(WARNINGS_PER_SUITE_RUN_MAX, warningsLeft));
    warningsLeft -= Math.min(warnings.length, warningsMax);
    const item = suiteRunItem(suiteRun, shown, failed.length - shown.length, links);
    return html`${item}${warningList(suiteRun, warnings, warningsMax, links)}${reportList(suiteRun, links)}${retriedRuns(suiteRun, links)}`;
  });
  const older = items.slice(EXPANDED);
  return html`<ol class="suite-runs">${items.slice(0, EXPANDED)}</ol>
${older.length === 0 ? null : html`<details><summary>${older.length} earlier suite runs</summary><ol class="suite-runs">${older}</ol></details>`}`;
}

/** The optional end tag is left out, because a page has hundreds of items. */
function suiteRunItem(suiteRun: SuiteRun, failed: readonly SuiteEntry[], hidden: number, links: ReportLinks): Html {
  const { outcome } = suiteRun;
  const reasons =
    outcome === undefined
      ? suiteRun.headline
      : qualifiedText(headlineOf(outcome, ""), leadingReason(outcome)?.qualifiers);
  const answer = suiteAnswer(suiteRun, []);
  const passed = passAnswer(suiteRun);
  const headline = answer?.headline ?? passed?.headline ?? (suiteRun.exitCode === 0 ? null : reasons);
  const reason = outcome && leadingReason(outcome);
  const cause = answer?.run ?? passed?.run ?? (reason && runsOf(reason, suiteRun)[0]);
  const isRepeatedBelow = failed.some(
    (run) => run === answer?.run || `${runSubject(run)}: ${entryHeadline(run)}` === headline,
  );
  const noise = noiseOf(suiteRun);
  // Only a suite run's own pages link to its item, and most of a long history has none left.
  const hasPages = links.values().some((report) => report.startsWith(`${suiteRun.night}/`));
  return html`<li${hasPages ? html` id="${suiteRunId(suiteRun)}"` : null}>${suiteRunBadge(suiteRun)} <b>${labelledTimeOf(suiteRun)}</b> <span class="soft">${suiteRun.suite}, ${durationOf(suiteRun)}: ${countsOf(suiteRun)}${noise === "" ? "" : `; ${noise}`}</span>
${headline === null || isRepeatedBelow ? null : html`<p>${headline} ${cause === undefined ? null : reportLink(cause, links)}</p>`}${failed.map(
  (run) => html`<p>${runSubject(run)}: ${entryHeadline(run)} ${reportLink(run, links)}</p><pre>${run.command}</pre>`,
)}${hidden === 0 ? null : html`<p class="soft">${hidden} more in the grid above</p>`}`;
}

/** The entries that a suite run's evidence is about. */
function runsOf(evidence: Evidence, { runs }: SuiteRun): readonly SuiteEntry[] {
  const subjects = [evidence.subject, ...entriesOf(evidence).map(runSubject)];
  return subjects.flatMap((subject) => runs.find((run) => runSubject(run) === subject) ?? []);
}

/** The largest suspected or waived regression is shown, and up to `max` other warnings are collapsed. */
function warningList(suiteRun: SuiteRun, warnings: readonly Evidence[], max: number, links: ReportLinks): Html {
  const line = (warning: Evidence): Html => {
    const runs = runsOf(warning, suiteRun);
    const named = runs.map((run) => [runs.length === 1 ? "report" : runSubject(run), run] as const);
    return html`<p class="warning">${qualifiedSummary(warning)} ${reportLinks(named, links)}</p>`;
  };
  const first = warnings.find((warning) => entriesOf(warning).length > 0);
  const rest = warnings.filter((warning) => warning !== first);
  const omitted = rest.length > max ? html`<p class="soft">The suite history has ${rest.length - max} more.</p>` : null;
  const folded = html`<details><summary>${first === undefined ? "Warnings" : "More warnings"}: ${rest.length}</summary>${rest.slice(0, max).map(line)}${omitted}</details>`;
  return html`${first === undefined ? null : line(first)}${rest.length === 0 ? null : folded}`;
}

function reportList({ runs }: SuiteRun, links: ReportLinks): Html | null {
  const named = runs
    .flatMap((run) => [
      [runSubject(run), run] as const,
      ...(run.previous?.runs.slice(-1) ?? []).map((one) => [`${run.plan} on the previous build`, one] as const),
    ])
    .filter(([, { report }]) => report !== null && links.has(report));
  const list = reportLinks(named, links);
  if (list === null) return null;
  return named.length <= REPORTS_EXPANDED
    ? html`<p class="soft">Reports: ${list}</p>`
    : html`<details><summary>Reports: ${named.length}</summary><p>${list}</p></details>`;
}

function retriedRuns({ runs }: SuiteRun, links: ReportLinks): Html | null {
  const items = runs.flatMap((run) =>
    (run.superseded ?? []).map(
      ({ seed, headline, report }) =>
        html`<p>${runSubject(run)}, seed ${seed}: ${headline} ${reportLink({ report }, links)}</p>`,
    ),
  );
  return items.length === 0
    ? null
    : html`<details><summary>Retried attempts: ${items.length}</summary>${items}</details>`;
}
