import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { type Html, html } from "../html.ts";
import { type PageLinks, pageLink } from "./links.ts";
import { countsOf, lengthOf, machineTrouble, momentOf, nightBadge } from "./text.ts";

/** So many nights are seen at once; the others unfold. */
const OPEN = 14;
/** Failed runs that are written out: of one night, and of all. The table of runs has every one. */
const FAILED_OF_NIGHT = 5;
const FAILED_OF_ALL = 600;

/** Every night, newest first, and of the red ones what failed with the command that repeats it. `nights` are newest first. */
export function nightsList(nights: readonly SuiteRun[], links: PageLinks): Html {
  let left = FAILED_OF_ALL;
  const items = nights.map((night) => {
    const failed = night.runs.filter(({ outcome }) => outcome === "failed");
    const shown = failed.slice(0, Math.min(FAILED_OF_NIGHT, left));
    left -= shown.length;
    return nightItem(night, shown, failed.length - shown.length, links);
  });
  const older = items.slice(OPEN);
  return html`<ol class="nights">${items.slice(0, OPEN)}</ol>
${older.length === 0 ? null : html`<details><summary>${older.length} earlier nights</summary><ol class="nights">${older}</ol></details>`}`;
}

function nightItem(night: SuiteRun, failed: readonly SuiteEntry[], hidden: number, links: PageLinks): Html {
  const trouble = machineTrouble(night);
  return html`<li>${nightBadge(night)} <b>${momentOf(night)}</b> <span class="soft">${night.suite}, ${lengthOf(night)}: ${countsOf(night)}${trouble === "" ? "" : `; machine: ${trouble}`}</span>
${night.exitCode === 0 ? null : html`<p>${night.headline}</p>`}${failed.map(
  (run) => html`<p>${runSubject(run)}: ${run.headline} ${pageLink(run, links)}</p><pre>${run.command}</pre>
`,
)}${hidden === 0 ? null : html`<p class="soft">${hidden} more in the table of runs</p>`}</li>
`;
}
