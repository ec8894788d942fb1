/** The dashboard's list of all suite runs. */
import { headlineOf, leadingReason } from "../../model/outcome.ts";
import { qualifiedText } from "../../model/qualifier-texts.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { entryHeadline, suiteAnswer } from "../text/suite-answer.ts";
import { type ReportLinks, reportLink } from "./links.ts";
import { countsOf, durationOf, labelledTimeOf, noiseOf, suiteRunBadge } from "./text.ts";

/** Number of suite runs that are shown expanded; older ones are collapsed. */
const EXPANDED = 14;
/**
 * Maximum number of failed runs listed per suite run; `FAILED_TOTAL_MAX` limits the whole list. The grid shows all of
 * them.
 */
const FAILED_PER_SUITE_RUN_MAX = 5;
const FAILED_TOTAL_MAX = 600;

/** Every suite run, with its failed runs and the commands that reproduce them. `suiteRuns` must be newest first. */
export function suiteRunList(suiteRuns: readonly SuiteRun[], links: ReportLinks): Html {
  let left = FAILED_TOTAL_MAX;
  const items = suiteRuns.map((suiteRun) => {
    const failed = suiteRun.runs.filter(({ outcome }) => outcome === "failed");
    const shown = failed.slice(0, Math.min(FAILED_PER_SUITE_RUN_MAX, left));
    left -= shown.length;
    return suiteRunItem(suiteRun, shown, failed.length - shown.length, links);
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
  const headline = answer?.headline ?? reasons;
  const isRepeatedBelow = failed.some(
    (run) => run === answer?.run || `${runSubject(run)}: ${entryHeadline(run)}` === headline,
  );
  const noise = noiseOf(suiteRun);
  return html`<li>${suiteRunBadge(suiteRun)} <b>${labelledTimeOf(suiteRun)}</b> <span class="soft">${suiteRun.suite}, ${durationOf(suiteRun)}: ${countsOf(suiteRun)}${noise === "" ? "" : `; ${noise}`}</span>
${suiteRun.exitCode === 0 || isRepeatedBelow ? null : html`<p>${headline}</p>`}${failed.map(
  (run) => html`<p>${runSubject(run)}: ${entryHeadline(run)} ${reportLink(run, links)}</p><pre>${run.command}</pre>
`,
)}${hidden === 0 ? null : html`<p class="soft">${hidden} more in the grid above</p>`}${retriedRuns(suiteRun, links)}`;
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
