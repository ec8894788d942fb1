/** The dashboard's pass/fail grid of all runs. */
import { plural } from "../../model/format.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { type Html, html, raw } from "../document/html.ts";
import { MONTHS } from "../text/dates.ts";
import { failureAgainstHistory, type RunRow, type SuiteTable, warningAgainstHistory } from "./table.ts";
import { noiseOf, shortLabel } from "./text.ts";

/** The cell for each outcome. A page has thousands, so they use short class names and omit the optional end tag. */
const CELLS: Readonly<Record<SuiteEntry["outcome"], string>> = {
  passed: "<td class=p>✓",
  failed: "<td class=f>✗",
  known: "<td class=k>k",
  inconclusive: "<td class=i>?",
  skipped: "<td class=s>–",
};

/**
 * A row for each plan and target, and a column for each suite run, oldest first as in the charts. `index` identifies
 * the suite for the script.
 */
export function runsGrid({ suiteRuns, rows }: SuiteTable, index: number): Html {
  const columns = suiteRuns.toReversed();
  return html`<div class="scroll from-end"><table class="grid" data-suite="${index}"><thead>
<tr><th scope="row"></th>${months(columns)}</tr>
${dayRows(columns)}${labelRow(columns)}</thead><tbody>
${rows.map(
  ({ label, runs }) => html`<tr><th scope="row">${label}${predecessorsNote(runs)}</th>${raw(
    runs
      .toReversed()
      .map((run, column) => cellOf(run, columns[column] as SuiteRun))
      .join(""),
  )}</tr>
`,
)}</tbody></table></div>
`;
}

function cellOf(run: SuiteEntry | null, suiteRun: SuiteRun): string {
  if (run === null) return "<td>";
  if (failureAgainstHistory(run, suiteRun) !== null) return CELLS.failed;
  return warningAgainstHistory(run, suiteRun) === null ? CELLS[run.outcome] : "<td class=w>!";
}

function predecessorsNote(runs: RunRow["runs"]): Html | null {
  const count = new Set(runs.flatMap((run) => run?.target ?? [])).size - 1;
  const [, ...formerNames] = new Set(runs.flatMap((run) => run?.plan ?? []));
  const notes = [
    ...(count === 0 ? [] : [`and ${plural(count, "earlier build")}`]),
    ...(formerNames.length === 0 ? [] : [`formerly ${formerNames.join(", ")}`]),
  ];
  return notes.length === 0 ? null : html`<div class="soft">${notes.join("; ")}</div>`;
}

/** Month headings, each spanning the columns of that month. */
function months(suiteRuns: readonly SuiteRun[]): readonly Html[] {
  const monthOf = ({ startedAt }: SuiteRun): string => startedAt.slice(0, 7);
  return spansOf(suiteRuns, monthOf).map(({ 0: first, length }) => {
    const month = monthOf(first);
    const name = MONTHS[Number(month.slice(5)) - 1];
    return html`<th scope="colgroup" colspan="${length}"><span>${length < 3 ? (name ?? "") : `${name} ${month.slice(0, 4)}`}</span></th>`;
  });
}

/** Each suite run's `--label`. Null if none has one. */
function labelRow(suiteRuns: readonly SuiteRun[]): Html | null {
  if (suiteRuns.every(({ label }) => label === undefined)) return null;
  const cells = suiteRuns.map(
    ({ label = "" }) => html`<th scope="col" title="${label}"><span>${shortLabel(label)}</span></th>`,
  );
  return html`<tr class="builds"><th scope="row">label</th>${cells}</tr>`;
}

/** Suite runs of one day share its heading, and are told apart by their times. */
function dayRows(suiteRuns: readonly SuiteRun[]): Html {
  const dayOf = ({ startedAt }: SuiteRun): number => Number(startedAt.slice(8, 10));
  const days = spansOf(suiteRuns, ({ startedAt }) => startedAt.slice(0, 10));
  if (days.length === suiteRuns.length)
    return html`<tr><th scope="col">day</th>${suiteRuns.map((one) => columnHeading(one, html`${dayOf(one)}`))}</tr>`;
  const minutes = spansOf(suiteRuns, ({ startedAt }) => startedAt.slice(0, 16));
  const end = minutes.length === suiteRuns.length ? 16 : 19;
  const spans = days.map(
    (same) => html`<th scope="colgroup" colspan="${same.length}"><span>${dayOf(same[0])}</span></th>`,
  );
  const times = suiteRuns.map((one) => columnHeading(one, html`<span>${one.startedAt.slice(11, end)}</span>`));
  return html`<tr><th scope="col">day</th>${spans}</tr>
<tr class="builds"><th scope="row">time (UTC)</th>${times}</tr>`;
}

/** The optional end tag is left out, as in the cells. */
function columnHeading(suiteRun: SuiteRun, text: Html): Html {
  const noise = noiseOf(suiteRun);
  return html`<th scope="col"${noise === "" ? null : html` class="off" title="${noise}"`}>${text}`;
}

/** Groups the neighbours that have the same key. */
function spansOf(
  suiteRuns: readonly SuiteRun[],
  keyOf: (suiteRun: SuiteRun) => string,
): readonly (readonly [SuiteRun, ...SuiteRun[]])[] {
  const spans: [SuiteRun, ...SuiteRun[]][] = [];
  for (const suiteRun of suiteRuns) {
    const last = spans.at(-1);
    if (last !== undefined && keyOf(last[0]) === keyOf(suiteRun)) last.push(suiteRun);
    else spans.push([suiteRun]);
  }
  return spans;
}
