/** Links from the dashboard to run reports. */
import type { SuiteEntry } from "../../model/suite-run.ts";
import { type Html, html } from "../html.ts";

/** The run reports that still exist, as paths relative to the dashboard. */
export type ReportLinks = ReadonlySet<string>;

export function reportLink({ report }: SuiteEntry, links: ReportLinks): Html | null {
  return report === null || !links.has(report) ? null : html`<a href="${hrefOf(report)}">report</a>`;
}

/** Percent-encodes a path, so that "?" or "#" in it does not start a query or a fragment. */
function hrefOf(path: string): string {
  return path.split("/").map(encodeURIComponent).join("/");
}
