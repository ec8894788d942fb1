/** The dashboard's card on the commits behind the failures of a suite run. */
import type { SuiteRun } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { stepHtml } from "../document/page.ts";
import { onsetSteps } from "../text/onset.ts";

/** Null if there are none. The steps of a comparison's limit are among those of its unresolved regression. */
export function onsetsCard(suiteRun: SuiteRun): Html | null {
  const steps = onsetSteps(suiteRun).map((step, i) => stepHtml(step, i + 1));
  return steps.length === 0 ? null : html`<article class="run failed"><h2>Which commit?</h2>${steps}</article>`;
}
