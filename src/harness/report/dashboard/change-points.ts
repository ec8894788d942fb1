/** The dashboard's table of regressions and improvements. */

import type { Trend, TrendChange } from "../../metrics/trends/trends.ts";
import { formatChange, formatMetric } from "../../model/format.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, type Row } from "../document/table.ts";
import { dayOf } from "../text/dates.ts";
import { metricPhrase } from "../text/metric-change.ts";
import { markedText, regressionSize, speedText } from "../text/regression.ts";
import { type ReportLinks, reportLink } from "./links.ts";

/** Number of changes that are shown expanded; the rest, up to CHANGES_MAX, are collapsed. */
const EXPANDED = 6;
const CHANGES_MAX = 200;
/** Maximum number of metrics listed per change; those that moved most are kept. */
const METRICS_MAX = 5;
/** Change points with the same cause are grouped if they are at most this far apart. */
const NEAR_MS = 3 * 86_400_000;

interface Located {
  readonly trend: Trend;
  readonly target: string;
  readonly step: TrendChange;
}

/**
 * Regressions and improvements, newest first. Metrics that changed together on one target, or with the host, form one
 * group.
 */
export function stepsTable(trends: readonly Trend[], links: ReportLinks): Html {
  const changes = changesOf(trends);
  if (changes.length === 0) return html`<p>No change points: no regression or improvement has been confirmed.</p>`;
  const older = changes.slice(EXPANDED, CHANGES_MAX);
  return html`<p>Confirmed regressions and improvements, including past ones. If the series of a regression has ended, the regression may be marked "no longer checked", and then does not fail the suite. Dates are approximate. A linked value opens the report of the run just before or after the change.</p>
${table(changes.slice(0, EXPANDED), links)}
${older.length === 0 ? null : html`<details><summary>${older.length} earlier changes</summary>${table(older, links)}</details>`}`;
}

function changesOf(trends: readonly Trend[]): readonly (readonly [Located, ...Located[]])[] {
  const located = trends
    .flatMap((trend) => trend.lines.flatMap(({ target, steps }) => steps.map((step) => ({ trend, target, step }))))
    .sort((a, b) => timeOf(b) - timeOf(a));
  const changes: [Located, ...Located[]][] = [];
  const newest = new Map<string, [Located, ...Located[]]>();
  for (const one of located) {
    const key = titleOf(one);
    const same = newest.get(key);
    if (same !== undefined && timeOf(same[0]) - timeOf(one) <= NEAR_MS) same.push(one);
    else {
      const change: [Located, ...Located[]] = [one];
      changes.push(change);
      newest.set(key, change);
    }
  }
  return changes;
}

function timeOf({ step }: Located): number {
  return Date.parse(step.first.suiteRun.startedAt);
}

/** A group's heading: the target, unless the host is the cause, and the likely cause. */
function titleOf({ target, step }: Located): string {
  return step.host?.isCause === true ? causeOf(step) : `${target}, ${causeOf(step)}`;
}

function causeOf({ versions, host }: TrendChange): string {
  if (host?.isCause === true)
    return `host speed changed: its ${host.probe} probe got ${host.ratio > 1 ? "slower" : "faster"}`;
  return versions === null ? "no version change" : `between ${versions.before} and ${versions.after}`;
}

function table(changes: readonly (readonly [Located, ...Located[]])[], links: ReportLinks): Html {
  const rows = changes.flatMap((located): Row[] => {
    const largest = [...located].sort((a, b) => regressionSize(b.step) - regressionSize(a.step)).slice(0, METRICS_MAX);
    const hidden = located.length - largest.length;
    const more =
      hidden === 0 ? null : html` <span class="soft">(the ${largest.length} largest of ${located.length})</span>`;
    return [
      { heading: html`${dayOf(located[0].step.first.suiteRun)}: ${titleOf(located[0])}${more}` },
      ...largest.map((one) => row(one, links)),
    ];
  });
  return dataTable([{ title: "metric", kind: "name" }, "before", "after", "change"], rows);
}

function row({ trend, target, step }: Located, links: ReportLinks): Row {
  const { unit, name } = trend.metric;
  const before = markedText({ value: step.before, isMarked: step.isBeforeMarked }, { unit });
  const after = formatMetric({ value: step.after, unit });
  return [
    `${metricPhrase(name)} (${trend.plan} on ${target})`,
    reportLink(step.last.run, links, before) ?? before,
    reportLink(step.first.run, links, after) ?? after,
    html`<b class="${styleOf(step)}">${formatChange(step.after / step.before)}</b>${stateNote(step)}${hostNote(step)}`,
  ];
}

function styleOf({ state, host }: TrendChange): "host" | "worse" | "better" | "soft" {
  if (host?.isCause === true) return "host";
  if (state === "improvement") return "better";
  return state === "open" ? "worse" : "soft";
}

/** Why a regression fails nothing, as in " (fixed)". Empty if the suite reports it, and for an improvement. */
export function stateNote({ state }: TrendChange): string {
  if (state === "open" || state === "improvement") return "";
  // The state "unresolved" is that within the regression's series. If the suite still reported it, it would be "open".
  return state === "unresolved" ? " (no longer checked)" : ` (${state})`;
}

/** A note for a host change that is under half the metric's, and so explains only part of it. */
function hostNote({ host }: TrendChange): Html | null {
  if (host === null || host.isCause) return null;
  return html` <span class="soft">(host ${host.probe} probe ${speedText(host.ratio)})</span>`;
}
