/** Links from the dashboard to run reports. */
import type { SuiteEntry } from "../../model/suite-run.ts";
import { type Html, hrefOf, html } from "../document/html.ts";

/** The run reports that still exist, as paths relative to the dashboard. */
export type ReportLinks = ReadonlySet<string>;

export function reportLink({ report }: Pick<SuiteEntry, "report">, links: ReportLinks): Html | null {
  return report === null || !links.has(report) ? null : html`<a href="${hrefOf(report)}">report</a>`;
}
