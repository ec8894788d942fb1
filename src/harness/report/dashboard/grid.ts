import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { type Html, html, raw } from "../html.ts";
import type { SuiteTable } from "./table.ts";
import { MONTHS, machineTrouble } from "./text.ts";

/** A cell's class and sign. Thousands of them stand in the page: both are short, and no end tag is written where HTML needs none. */
const CELLS: Readonly<Record<SuiteEntry["outcome"], string>> = {
  passed: "<td class=p>✓",
  failed: "<td class=f>✗",
  known: "<td class=k>k",
  inconclusive: "<td class=i>?",
  skipped: "<td class=s>–",
};

/** Every run of every night: a row for each plan on each target, the newest night first. */
export function runsGrid({ nights, rows }: SuiteTable, place: number): Html {
  return html`<div class="scroll"><table class="grid" data-suite="${place}"><thead>
<tr><td></td>${months(nights)}</tr>
<tr><th scope="col">run</th>${nights.map(dayHeading)}</tr></thead><tbody>
${rows.map(
  ({ label, runs }) => html`<tr><th scope="row">${label}</th>${raw(
    runs.map((run) => (run === null ? "<td>" : CELLS[run.outcome])).join(""),
  )}</tr>
`,
)}</tbody></table></div>
`;
}

/** One heading over all neighbouring nights of a month. */
function months(nights: readonly SuiteRun[]): readonly Html[] {
  const spans: { month: string; nights: number }[] = [];
  for (const { startedAt } of nights) {
    const month = startedAt.slice(0, 7);
    const last = spans.at(-1);
    if (last?.month === month) last.nights++;
    else spans.push({ month, nights: 1 });
  }
  return spans.map(({ month, nights: length }) => {
    const name = MONTHS[Number(month.slice(5)) - 1];
    return html`<th scope="colgroup" colspan="${length}">${length < 3 ? (name ?? "") : `${name} ${month.slice(0, 4)}`}</th>`;
  });
}

function dayHeading(night: SuiteRun): Html {
  const day = Number(night.startedAt.slice(8, 10));
  const trouble = machineTrouble(night);
  return trouble === ""
    ? html`<th scope="col">${day}</th>`
    : html`<th scope="col" class="off" title="machine: ${trouble}">${day}</th>`;
}
