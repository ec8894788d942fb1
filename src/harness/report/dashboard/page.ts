/** Assembles the trend dashboard (index.html) from the suite history. */

import type { SeriesStanding } from "../../metrics/trends/standing.ts";
import { type Trend, trendsOf, withOpenRegression } from "../../metrics/trends/trends.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { htmlDocument } from "../document/document.ts";
import { type Html, html } from "../document/html.ts";
import { factTable } from "../document/table.ts";
import { packed, plotScript } from "../plot/script.ts";
import { baselineLevel } from "../text/baselines.ts";
import { TargetNames, targetsOfSuiteRun } from "../text/target-names.ts";
import { stepsTable } from "./change-points.ts";
import { chartId, chartsOf, leadCharts, regressionChart, targetsOf } from "./charts.ts";
import { dashboardData } from "./data.ts";
import { RECENT_RUNS } from "./date-axis.ts";
import { runsGrid } from "./grid.ts";
import { latestSuiteRun } from "./latest.ts";
import { latestMetrics } from "./latest-metrics.ts";
import type { ReportLinks } from "./links.ts";
import { suiteRunList } from "./list.ts";
import {
  changesOverTime,
  latestChanges,
  type PairedLead,
  type PairedStanding,
  pairedOverview,
  pairedStanding,
} from "./paired.ts";
import { pairedChart } from "./paired-chart.ts";
import { plottedTrends } from "./plotted.ts";
import { type OpenRegression, type SuiteStanding, suiteStanding } from "./regressions.ts";
import { DASHBOARD_STYLE } from "./style.ts";
import { suiteTables } from "./table.ts";
import { suiteRunBadge } from "./text.ts";

const CHARTS_MAX = 30;
/** These fill one row. */
const LEAD_CHARTS_MAX = 3;

interface DashboardInput {
  /** The reports folder, for use in displayed commands. */
  readonly folder: string;
  /** The suite runs to show, oldest first. */
  readonly suiteRuns: readonly SuiteRun[];
  /** The whole history as it is stored, from which the baselines are computed. */
  readonly history: readonly SuiteRun[];
  /** Warnings about parts of the history that the dashboard omits. */
  readonly missing: readonly string[];
  /** The list of the runs that no suite made. */
  readonly others: Html | null;
}

/** The dashboard as one self-contained HTML page. */
export function dashboardPage(input: DashboardInput, links: ReportLinks): string {
  const { folder, history, missing, others } = input;
  const names = new TargetNames(input.suiteRuns.flatMap(targetsOfSuiteRun));
  const suiteRuns = names.shorten(input.suiteRuns);
  const warnings = missing.map((text) => html`<p class="warning">${text}</p>`);
  if (suiteRuns.length === 0 && others !== null) {
    const body = html`<h1>Runs in ${folder}</h1><main>${warnings}${others}</main>`;
    return htmlDocument({ title: "faultline: runs", script: null, style: DASHBOARD_STYLE, body });
  }
  const tables = suiteTables(suiteRuns);
  const latestRuns = tables.map(({ suite }) => history.findLast((one) => one.suite === suite) as SuiteRun);
  const standings = latestRuns.map((latest) => shortenStanding(suiteStanding(latest, history), names));
  const comparisons = latestRuns.map((latest) => pairedStanding(latest, history, names));
  const trends = trendsOf(suiteRuns).map((trend) =>
    withBaselines(withOpenRegressions(trend, standings), standings, names),
  );
  const trendOf = (suite: string, standing: SeriesStanding): Trend | undefined =>
    trends.find((trend) => isTrendOf(trend, suite, standing));
  const regressed = standings.flatMap(({ latest, open, all }) => {
    const suspected = all.filter(({ suspicion }) => suspicion !== null);
    return [...open, ...suspected].flatMap((one) => trendOf(latest.suite, one) ?? []);
  });
  const plotted = plottedTrends(trends, regressed, CHARTS_MAX);
  const headers = tables.map((table, i) => {
    const id = `lead-chart-${i + 1}`;
    const paired = comparisons[i] as PairedStanding;
    const idOf = (open: OpenRegression): string | null => chartId(plotted, trendOf(table.suite, open));
    const draw = (open: OpenRegression): Html | null => {
      const trend = trendOf(table.suite, open);
      return trend === undefined ? null : regressionChart(trend, open, id, targetsOf(trends));
    };
    const drawPaired = ({ chart }: PairedLead): Html | null => (chart ? pairedChart(chart, id, RECENT_RUNS) : null);
    const { all } = standings[i] as SuiteStanding;
    const isTracked = (trend: Trend): boolean => all.some((one) => isTrendOf(trend, table.suite, one));
    const leading = plottedTrends(trends.filter(isTracked), regressed.filter(isTracked), LEAD_CHARTS_MAX);
    const overview = pairedOverview(paired, id, LEAD_CHARTS_MAX) ?? leadCharts(leading, id, targetsOf(trends));
    return html`<div class="suite" id="suite-${i + 1}">${latestSuiteRun(table, standings[i] as SuiteStanding, paired, { idOf, draw, drawPaired, overview }, links)}</div>`;
  });
  const changes = changesOverTime(comparisons);
  const body = html`${suiteLinks(standings)}${tables.length === 0 ? html`<h1>No suite runs yet</h1>` : headers}
<main>
${warnings}
${latestChanges(comparisons)}${latestMetrics(standings, names)}<h2 id="runs">All runs</h2>
<p class="legend soft"><span><b class="p">✓</b>passed</span> <span><b class="f">✗</b>failed</span> <span><b class="k">k</b>known failure</span> <span><b class="i">?</b>inconclusive</span> <span><b class="s">–</b>skipped</span> <span><b class="off">7</b>a day with a change of host speed, or a shared node</span></p>
<p class="hint">The latest suite run is on the right. Select a run to see its result, and a second one to compare them.</p>
${tables.map((table, i) => html`${suiteHeading(tables.length, table.suite)}${runsGrid(table, i)}`)}
${names.legend.length === 0 ? null : html`<details><summary>Targets</summary>${factTable(names.legend)}</details>`}
${changes}${changes !== null && trends.length === 0 ? null : metricsOverTime(trends, plotted)}
<h2 id="suite-runs">All suite runs</h2>
${suiteRunList([...suiteRuns].reverse(), links)}
${others === null ? null : html`<h2 id="other-runs">Runs outside suites</h2>${others}`}
</main>
<aside id="chosen" hidden aria-label="selected runs" data-runs="${packed(dashboardData(folder, tables, links))}"><button type="button">Close</button><h2 role="status"></h2><div></div></aside>`;
  return htmlDocument({
    title: "faultline: trend dashboard",
    script: plotScript(new URL("./browser/main.js", import.meta.url)),
    style: DASHBOARD_STYLE,
    body,
  });
}

function metricsOverTime(trends: readonly Trend[], plotted: readonly Trend[]): Html {
  const note =
    trends.length === 0
      ? 'No metrics yet. A suite tracks those that its file lists under "metrics".'
      : "Each baseline is that of the latest kind of host. A red line marks an unresolved regression. A dashed line marks a past regression, an improvement, a change of the host's speed or an edit of the plan. A recent point has a halo if that speed had changed, or a node was shared.";
  return html`<h2 id="metrics">Metrics over time</h2>
<p class="soft">${note}</p>
${chartsOf(trends, plotted)}
<h2 id="changes">Change points</h2>
${stepsTable(trends)}`;
}

function withBaselines(trend: Trend, standings: readonly SuiteStanding[], names: TargetNames): Trend {
  const ofTrend = standings.flatMap(({ latest, all }) => all.filter((one) => isTrendOf(trend, latest.suite, one)));
  const lines = trend.lines.map((line) => {
    const standing = ofTrend.find(({ series }) => names.shorten(series.target) === line.target);
    if (standing === undefined || standing.baselineFrom === null) return line;
    const value = baselineLevel(standing);
    return value === null ? line : { ...line, baseline: { value, suiteRun: standing.baselineFrom } };
  });
  return { ...trend, lines };
}

function isTrendOf(trend: Trend, suite: string, { series }: SeriesStanding): boolean {
  return trend.suite === suite && trend.plan === series.plan && trend.metric.name === series.metric;
}

function withOpenRegressions(trend: Trend, standings: readonly SuiteStanding[]): Trend {
  const ofTrend = standings.flatMap(({ latest, open }) => open.filter((one) => isTrendOf(trend, latest.suite, one)));
  const lines = trend.lines.map((line) => {
    const open = ofTrend.find(({ run }) => run.target === line.target);
    return open === undefined ? line : withOpenRegression(line, open.regression);
  });
  return { ...trend, lines };
}

/** A regression's `series` keeps its whole target, which the entry that accepts it must name. */
function shortenStanding(standing: SuiteStanding, names: TargetNames): SuiteStanding {
  const open = standing.open.map((regression) => ({ ...regression, run: names.shorten(regression.run) }));
  return { ...standing, latest: names.shorten(standing.latest), open };
}

/** With several suites, the first screen must not hide the failure of one behind the pass of another. */
function suiteLinks(standings: readonly SuiteStanding[]): Html | null {
  if (standings.length < 2) return null;
  const links = standings.map(
    ({ latest }, i) => html`<span>${suiteRunBadge(latest)} <a href="#suite-${i + 1}">${latest.suite}</a></span>`,
  );
  return html`<p class="legend">Suites: ${links}</p>`;
}

function suiteHeading(suites: number, suite: string): Html | null {
  return suites === 1 ? null : html`<h3>${suite}</h3>`;
}
