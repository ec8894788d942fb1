/** Links from the dashboard to run reports, and to the issues of known bugs. */
import { issueUrl } from "../../model/known-bug.ts";
import type { SuiteEntry } from "../../model/suite-run.ts";
import { BUGS } from "../../policy/known-issues.ts";
import { type Html, hrefOf, html } from "../document/html.ts";

/** A suite history has issues only in its texts: "(known, issue 15220, URL)" or "matches etcd 18667". */
const ISSUE = /(?<=\bissue (?:[^\s,]{1,200}, ){0,9}#?)(?:\d+\b|https?:\/\/[^\s,;)]+)|(?<=\betcd )\d+\b/g;
const ISSUES_MAX = 10;

/** The run reports that still exist, as paths relative to the dashboard. */
export type ReportLinks = ReadonlySet<string>;

export function reportLink({ report }: Pick<SuiteEntry, "report">, links: ReportLinks, text = "report"): Html | null {
  return report === null || !links.has(report) ? null : html`<a href="${hrefOf(report)}">${text}</a>`;
}

/**
 * Links to the issues that these entries name, in parentheses; null if there are none. A number that is not in the
 * catalogue of Go etcd's bugs may belong to any tracker, and gets no link.
 */
export function issueLinks(runs: readonly Pick<SuiteEntry, "headline">[]): Html | null {
  const issues = new Set(runs.flatMap(({ headline }) => headline.match(ISSUE) ?? []));
  const links = [...issues].flatMap((issue) => {
    if (issue.startsWith("http")) return html`<a href="${issue}">${issue}</a>`;
    return BUGS.some(({ id }) => id === issue) ? html`<a href="${issueUrl(issue)}">etcd issue ${issue}</a>` : [];
  });
  if (links.length === 0) return null;
  return html`(${links.slice(0, ISSUES_MAX).map((link, i) => html`${i === 0 ? "" : ", "}${link}`)})`;
}
