/** Links from the dashboard to run reports, and to the issues of known bugs. */
import { issueUrl } from "../../model/known-bug.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { BUGS } from "../../policy/known-issues.ts";
import { type Html, hrefOf, html } from "../document/html.ts";
import type { PointLink } from "../plot/model.ts";

const ISSUES_MAX = 10;

/** The run reports that still exist, as paths relative to the dashboard. */
export type ReportLinks = ReadonlySet<string>;

export function reportLink({ report }: Pick<SuiteEntry, "report">, links: ReportLinks, text = "report"): Html | null {
  return report === null || !links.has(report) ? null : html`<a href="${hrefOf(report)}">${text}</a>`;
}

/** The links to those of the named runs' reports that still exist, or null if none does. */
export function reportLinks(
  named: readonly (readonly [text: string, run: Pick<SuiteEntry, "report">])[],
  links: ReportLinks,
): Html | null {
  const anchors = named.flatMap(([text, run]) => reportLink(run, links, text) ?? []);
  return anchors.length === 0 ? null : html`${anchors.map((anchor, i) => html`${i === 0 ? "" : " · "}${anchor}`)}`;
}

/** The link of a point in a chart; none if its report is gone. */
export function pointLink(
  series: string,
  at: PointLink["at"],
  { report }: Pick<SuiteEntry, "report">,
  links: ReportLinks,
): readonly PointLink[] {
  return report === null || !links.has(report) ? [] : [{ series, at, href: hrefOf(report) }];
}

/** The id of a suite run's item in the dashboard's list. It needs no encoding in a link. */
export function suiteRunId({ night }: Pick<SuiteRun, "night">): string {
  return `run-${night.replaceAll(/[^\w.-]/g, "_")}`;
}

/**
 * Links to the issues that these entries name, in parentheses; null if there are none. A number that is not in the
 * catalogue of Go etcd's bugs may belong to any tracker, and gets no link.
 */
export function issueLinks(runs: readonly Pick<SuiteEntry, "issues">[]): Html | null {
  const issues = new Set(runs.flatMap((run) => run.issues ?? []).map((issue) => issue.replace(/^#/, "")));
  const links = [...issues].flatMap((issue) => {
    if (/^https?:\/\/\S+$/.test(issue)) return html`<a href="${issue}">${issue}</a>`;
    const url = BUGS.some(({ id }) => id === issue) ? issueUrl(issue) : null;
    return url === null ? [] : html`<a href="${url}">etcd issue ${issue}</a>`;
  });
  if (links.length === 0) return null;
  return html`(${links.slice(0, ISSUES_MAX).map((link, i) => html`${i === 0 ? "" : ", "}${link}`)})`;
}
