import type { SuiteEntry } from "../../model/suite-run.ts";
import { type Html, html } from "../html.ts";

/** Pages of runs that are still there, as paths from the index. */
export type PageLinks = ReadonlySet<string>;

export function pageLink({ report }: SuiteEntry, links: PageLinks): Html | null {
  return report === null || !links.has(report) ? null : html`<a href="${hrefOf(report)}">its page</a>`;
}

/** A path is text: what a URL would take for a question or a fragment is escaped. */
function hrefOf(path: string): string {
  return path.split("/").map(encodeURIComponent).join("/");
}
