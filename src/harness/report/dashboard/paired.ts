/** The dashboard's paired changes: which charts come first, the unresolved regressions, and their sections. */

import { hasCostMoved } from "../../metrics/trends/cost-changes.ts";
import { type LimitPoint, leftOutLimitsOf, type OpenLimit, openLimitsOf } from "../../metrics/trends/open-limits.ts";
import {
  type PairedTrend,
  pairedTrendsOf,
  ratioRegressionsOf,
  trendSubjectOf,
} from "../../metrics/trends/paired-trends.ts";
import { seriesSubject } from "../../metrics/trends/standing.ts";
import { capitalize, formatChange, plural } from "../../model/format.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { blockHtml, stepHtml } from "../document/page.ts";
import type { NextStep } from "../document/result.ts";
import type { Mark } from "../plot/model.ts";
import { acceptingSteps } from "../text/accepting.ts";
import { openLimitSteps, openLimitSubject, openLimitText } from "../text/open-limit.ts";
import { pairedBlocks } from "../text/paired-change.ts";
import { alsoWorseText } from "../text/paired-headline.ts";
import { suiteAnswer } from "../text/suite-answer.ts";
import type { TargetNames } from "../text/target-names.ts";
import { between } from "./date-axis.ts";
import { type ReportLinks, reportLinks } from "./links.ts";
import { type PairedChart, pairedChart, RUNS_MAX } from "./paired-chart.ts";

const CHARTS_MAX = 24;
const OPEN_LIMITS_MAX = 20;
/** The headline says what happened, and the line below it spells the targets. */
const BUILD_NAMES = ["the previous build", "this build"] as const;

/** An unresolved regression, with the short names of targets. */
interface ShownLimit {
  /** Identifies the evidence that the regression is unresolved, so that the page does not show it twice. */
  readonly subject: string;
  readonly text: string;
  readonly chart: PairedChart | undefined;
  /** The comparisons around its start, each with the text of its link. */
  readonly runs: readonly (readonly [text: string, run: SuiteEntry])[];
}

/** The comparison that the head can be about, with the short names of targets. */
export interface PairedLead {
  readonly run: SuiteEntry;
  readonly headline: string;
  /** A sentence on the other metrics that look worse, or "". */
  readonly alsoWorse: string;
  readonly steps: readonly NextStep[];
  readonly chart: PairedChart | undefined;
  /** Whether the headline is about the result of an earlier suite run. */
  readonly isEarlier: boolean;
  /** Undefined if the limit is undecided, and has not failed before. */
  readonly limit: ShownLimit | undefined;
}

/** How a suite's comparisons stand after its latest run. */
export interface PairedStanding {
  readonly latest: SuiteRun;
  readonly lead: PairedLead | null;
  /** The most important first. */
  readonly charts: readonly PairedChart[];
  /** The largest first. */
  readonly limits: readonly ShownLimit[];
  /**
   * How to bisect or accept the unresolved regressions. These steps have the targets' full names, because users paste
   * them.
   */
  readonly steps: readonly NextStep[];
  /** Whether a ratio has regressed without failing a limit, or an entry with an unresolved regression was left out. */
  readonly hasWarning: boolean;
}

/** `latest` and `history` are as they are stored. */
export function pairedStanding(latest: SuiteRun, history: readonly SuiteRun[], names: TargetNames): PairedStanding {
  const open = openLimitsOf(latest, history);
  const openTrends = new Set(open.map(trendSubjectOf));
  const worse = ratioRegressionsOf(latest, history, latest.gate?.accepted ?? []);
  const marksOf = (trend: PairedTrend): readonly Mark[] =>
    worse
      .filter((one) => seriesSubject(one.trend) === seriesSubject(trend))
      .map(({ last, first, before, after }) => ({
        at: between(last, first),
        kind: "note",
        label: `from ${formatChange(before)} to ${formatChange(after)}`,
      }));
  const isCurrent = ({ points }: PairedTrend): boolean => points.at(-1)?.suiteRun === latest;
  const isCharted = (trend: PairedTrend): boolean =>
    trend.points
      .slice(-RUNS_MAX)
      .some(({ comparison, change }) => comparison.costs === undefined || hasCostMoved(change)) ||
    openTrends.has(seriesSubject(trend));
  const rankOf = (trend: PairedTrend): number => {
    const { change, comparison } = trend.points.at(-1) as LimitPoint;
    const { limit, status } = change;
    if (openTrends.has(seriesSubject(trend))) return 0;
    if (!isCurrent(trend)) return 5;
    if (marksOf(trend).length > 0 || (limit.required && status === "INCONCLUSIVE")) return 1;
    if (comparison.costs !== undefined && hasCostMoved(change)) return 3;
    if (limit.factor !== undefined) return 4;
    return limit.required ? 2 : 3;
  };
  const trends = pairedTrendsOf(latest, history)
    .filter(isCharted)
    .toSorted((a, b) => rankOf(a) - rankOf(b));
  const charts = trends.map((trend) => ({
    ...trend,
    target: names.shorten(trend.target),
    marks: marksOf(trend),
    isCurrent: isCurrent(trend),
  }));
  const chartsBySubject = new Map(trends.map((trend, i) => [seriesSubject(trend), charts[i]]));
  const shown = (one: OpenLimit): ShownLimit => ({
    ...names.shorten({ subject: openLimitSubject(one), text: openLimitText(one) }),
    chart: chartsBySubject.get(trendSubjectOf(one)),
    runs: [
      ...(one.lastGood === null ? [] : [["last good comparison", one.lastGood.run] as const]),
      ["first bad comparison", one.firstBad.run],
    ],
  });
  const limits = open.map(shown);
  const accepting = acceptingSteps([...new Set(open.map(({ lastBad }) => lastBad.run))]);
  const answer = suiteAnswer(latest, open, BUILD_NAMES);
  return {
    lead: answer && {
      ...names.shorten({ run: answer.run, headline: capitalize(answer.headline) }),
      alsoWorse: alsoWorseText(answer.change, answer.run.comparison?.changes ?? []),
      steps: [...answer.steps, ...accepting],
      chart: chartsBySubject.get(seriesSubject({ ...answer.run, metric: answer.change.metric })),
      isEarlier: !answer.run.comparison?.changes.includes(answer.change),
      limit: limits[open.findIndex(({ lastBad }) => lastBad.change === answer.change)],
    },
    latest: names.shorten(latest),
    charts,
    limits,
    steps: [...openLimitSteps(open), ...accepting],
    hasWarning: worse.length > 0 || leftOutLimitsOf(latest, history).length > 0,
  };
}

/** The charts of the latest suite run's comparisons, the most important first. */
export function currentCharts({ latest, charts }: PairedStanding): readonly PairedChart[] {
  const compared = new Set(latest.runs.filter(({ part }) => part === "compare").map(({ plan }) => plan));
  return charts.filter(({ plan }) => compared.has(plan));
}

/** The unresolved regressions except that of `lead`, which the head shows together with the steps for all of them. */
export function openLimitsCard(
  { limits, steps }: PairedStanding,
  lead: PairedLead | undefined,
  links: ReportLinks,
): Html | null {
  const others = limits.filter((limit) => limit !== lead?.limit);
  if (others.length === 0) return null;
  const texts = others.slice(0, OPEN_LIMITS_MAX).map(({ text, runs }) => html`${text}. ${reportLinks(runs, links)}`);
  if (others.length > texts.length)
    texts.push(html`Omitted: ${plural(others.length - texts.length, "smaller change")}.`);
  return html`<section class="regressions"><h2>${plural(others.length, lead?.limit === undefined ? "unresolved regression" : "more unresolved regression")} against the previous build</h2>
${texts.map((text) => html`<p>${text}</p>`)}${lead === undefined ? steps.map(stepHtml) : null}</section>
`;
}

/** The table of each suite's latest comparisons. Null if there are none. */
export function latestChanges(standings: readonly PairedStanding[]): Html | null {
  const tables = standings.flatMap(({ latest }) => {
    const blocks = pairedBlocks(latest, true).map(blockHtml);
    return blocks.length === 0 ? [] : html`${headingOf(latest, standings)}${blocks}`;
  });
  return tables.length === 0 ? null : html`<h2>Latest paired changes</h2>${tables}`;
}

/** The charts that the heads have not `shown`. Null if there are none. */
export function changesOverTime(
  standings: readonly PairedStanding[],
  shown: ReadonlySet<object>,
  links: ReportLinks,
): Html | null {
  const sections = standings.flatMap(({ latest, charts }, suite) => {
    const rest = charts.filter((chart) => !shown.has(chart));
    if (rest.length === 0) return [];
    const drawn = rest
      .slice(0, CHARTS_MAX)
      .flatMap((chart, i) => pairedChart(chart, `paired-${suite + 1}-${i + 1}`, links) ?? []);
    const omitted = rest.length - drawn.length;
    return html`${headingOf(latest, standings)}<div class="charts">${drawn}</div>${omitted === 0 ? null : html`<p class="soft">Omitted: ${plural(omitted, "more chart")}.</p>`}`;
  });
  return sections.length === 0 ? null : html`<h2 id="paired">More paired changes over time</h2>${sections}`;
}

function headingOf({ suite }: SuiteRun, standings: readonly PairedStanding[]): Html | null {
  return standings.length === 1 ? null : html`<h3>${suite}</h3>`;
}
