/** Assembles the trend dashboard (index.html) from the suite history. */

import { compiledUrl } from "../../../env/node/compiled.ts";
import { UNMARKED_MIN } from "../../metrics/trends/baseline.ts";
import type { SeriesStanding } from "../../metrics/trends/standing.ts";
import { type Trend, trendsOf, withOpenRegression } from "../../metrics/trends/trends.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { htmlDocument } from "../document/document.ts";
import { type Html, html } from "../document/html.ts";
import { type Provenance, provenanceHtml } from "../document/provenance.ts";
import { factTable } from "../document/table.ts";
import { packed, plotScript } from "../plot/script.ts";
import { baselineLevel } from "../text/baselines.ts";
import { MARK } from "../text/indicative.ts";
import { TargetNames, targetsOfSuiteRun } from "../text/target-names.ts";
import { stepsTable } from "./change-points.ts";
import { chartId, targetsOf, trendChart } from "./charts.ts";
import { dashboardData } from "./data.ts";
import { runsGrid } from "./grid.ts";
import { latestSuiteRun, type SuiteCharts } from "./latest.ts";
import { latestMetrics } from "./latest-metrics.ts";
import type { ReportLinks } from "./links.ts";
import { suiteRunList } from "./list.ts";
import { changesOverTime, currentCharts, latestChanges, type PairedStanding, pairedStanding } from "./paired.ts";
import { type PairedChart, pairedChart } from "./paired-chart.ts";
import { plottedTrends } from "./plotted.ts";
import { type SuiteStanding, suiteStanding } from "./regressions.ts";
import { DASHBOARD_STYLE } from "./style.ts";
import { suiteTables } from "./table.ts";
import { suiteRunBadge } from "./text.ts";

const CHARTS_MAX = 30;
/** These fill one row. */
const LEAD_CHARTS_MAX = 3;

const PAIRED_NOTE =
  "In a chart of a change, each point compares a suite run's build with the previous build on the same host. The band is the confidence interval, and is pale where too few pairs left it unbounded.";
const TREND_NOTE = `In a chart of measured values, each baseline is that of the latest kind of host. A red line marks an unresolved regression. A dashed line marks a past regression, an improvement, a change of the host's speed or an edit of the plan. A recent point has a halo if that speed had changed, or a node was shared. A value with ${MARK} may be distorted, for example by a stall of the host. A baseline leaves such values out if it has ${UNMARKED_MIN} others, and otherwise has a ${MARK} itself. If a stall left a run undecided, its value stands apart from its line, and enters no baseline.`;

interface DashboardInput {
  /** The reports folder, for use in displayed commands. */
  readonly folder: string;
  /** The suite runs to show, oldest first. */
  readonly suiteRuns: readonly SuiteRun[];
  /** All suite runs that were read, from which the baselines are computed. Those not shown may be abridged. */
  readonly history: readonly SuiteRun[];
  /** Warnings about parts of the history that the dashboard omits. */
  readonly missing: readonly string[];
  /** The list of the runs that no suite made. */
  readonly others: Html | null;
  /** What the newest of those has tested, for a folder without suite runs. */
  readonly newest?: Provenance | null;
}

/** The dashboard as one self-contained HTML page. */
export function dashboardPage(input: DashboardInput, links: ReportLinks): string {
  const { folder, history, missing, others, newest } = input;
  const names = new TargetNames(input.suiteRuns.flatMap(targetsOfSuiteRun));
  const suiteRuns = names.shorten(input.suiteRuns);
  const warnings = missing.map((text) => html`<p class="warning">${text}</p>`);
  if (suiteRuns.length === 0 && others !== null) {
    const body = html`<h1>Runs in ${folder}</h1>${newest ? html`<p>${provenanceHtml(newest)}</p>` : null}<main>${warnings}${others}</main>`;
    return htmlDocument({ title: "faultline: runs", script: null, style: DASHBOARD_STYLE, body });
  }
  const tables = suiteTables(suiteRuns);
  const latestRuns = tables.map(({ suite }) => history.findLast((one) => one.suite === suite) as SuiteRun);
  const standings = latestRuns.map((latest) => shortenStanding(suiteStanding(latest, history), names));
  const comparisons = latestRuns.map((latest) => pairedStanding(latest, history, names));
  const trends = trendsOf(suiteRuns).map((trend) =>
    withBaselines(withOpenRegressions(trend, standings), standings, names),
  );
  const regressed = standings.flatMap(({ latest, open, suspected }) =>
    [...open, ...suspected].flatMap((one) => trends.find((trend) => isTrendOf(trend, latest.suite, one)) ?? []),
  );
  const plotted = plottedTrends(trends, regressed, CHARTS_MAX);
  const charts: Charts = { trends, regressed, plotted, links, shown: new Set() };
  const headers = tables.map((table, i) => {
    const [standing, paired] = [standings[i] as SuiteStanding, comparisons[i] as PairedStanding];
    const own = headCharts(charts, standing, paired, `lead-chart-${i + 1}`);
    return html`<div class="suite" id="suite-${i + 1}">${latestSuiteRun(table, standing, paired, own, links)}</div>`;
  });
  const isPairedOnly = trends.length === 0 && comparisons.some((one) => one.charts.length > 0);
  const body = html`${suiteLinks(standings)}${tables.length === 0 ? html`<h1>No suite runs yet</h1>` : headers}
<main>
${warnings}
${chartHelp(trends, comparisons)}${latestChanges(comparisons)}${latestMetrics(standings, names)}<h2 id="runs">All runs</h2>
<p class="legend soft"><span><b class="p">✓</b>passed</span> <span><b class="w">!</b>passed, but a metric looked worse</span> <span><b class="f">✗</b>failed</span> <span><b class="k">k</b>known failure</span> <span><b class="i">?</b>inconclusive</span> <span><b class="s">–</b>skipped</span> <span><b class="off">7</b>a suite run with a change of host speed, or a shared node</span></p>
<p class="hint">The latest suite run is on the right. Select a run to see its result, and a second one to compare them.</p>
${tables.map((table, i) => html`${suiteHeading(tables.length, table.suite)}${runsGrid(table, i)}`)}
${names.legend.length === 0 ? null : html`<details><summary>Targets</summary>${factTable(names.legend)}</details>`}
${changesOverTime(comparisons, charts.shown, links)}${isPairedOnly ? null : metricsOverTime(charts)}
<h2 id="suite-runs">All suite runs</h2>
${suiteRunList([...suiteRuns].reverse(), links)}
${others === null ? null : html`<h2 id="other-runs">Runs outside suites</h2>${others}`}
</main>
<aside id="chosen" hidden aria-label="selected runs" data-runs="${packed(dashboardData(folder, tables, links))}"><button type="button">Close</button><h2 role="status"></h2><div></div></aside>`;
  return htmlDocument({
    title: "faultline: trend dashboard",
    script: plotScript(new URL("./browser/main.js", compiledUrl(import.meta.url))),
    style: DASHBOARD_STYLE,
    body,
  });
}

/** What the page can plot. */
interface Charts {
  readonly trends: readonly Trend[];
  readonly regressed: readonly Trend[];
  readonly plotted: readonly Trend[];
  readonly links: ReportLinks;
  /** The charts that a suite's head has drawn, so that none appears twice. */
  readonly shown: Set<Trend | PairedChart>;
}

/** The charts for the head of one suite. Those without an id of their own get one that begins with `id`. */
function headCharts(charts: Charts, { latest, all }: SuiteStanding, paired: PairedStanding, id: string): SuiteCharts {
  const { trends, regressed, plotted, links, shown } = charts;
  const trendOf = (series: SeriesStanding): Trend | undefined =>
    trends.find((trend) => isTrendOf(trend, latest.suite, series));
  const draw = (chart: Trend | PairedChart | undefined, index = 0): Html | null => {
    if (chart === undefined) return null;
    shown.add(chart);
    const own = `${id}-${index + 1}`;
    if (!("lines" in chart)) return pairedChart(chart, own, links);
    return trendChart(chart, chartId(plotted, chart) ?? own, targetsOf(trends), links);
  };
  const overview = (): Html | null => {
    const isTracked = (trend: Trend): boolean => all.some((one) => isTrendOf(trend, latest.suite, one));
    const compared = currentCharts(paired).slice(0, LEAD_CHARTS_MAX);
    const tracked = plottedTrends(trends.filter(isTracked), regressed.filter(isTracked), LEAD_CHARTS_MAX);
    const drawn = (compared.length > 0 ? compared : tracked).flatMap((chart, i) => draw(chart, i) ?? []);
    return drawn.length === 0 ? null : html`<div class="charts">${drawn}</div>`;
  };
  return {
    idOf: (open) => chartId(plotted, trendOf(open)),
    draw: (series) => draw(trendOf(series)),
    drawPaired: ({ chart }) => draw(chart),
    overview,
  };
}

/** The links to the page's main parts, and a legend for its charts. */
function chartHelp(trends: readonly Trend[], comparisons: readonly PairedStanding[]): Html | null {
  const notes = [
    ...(comparisons.some(({ charts }) => charts.length > 0) ? [PAIRED_NOTE] : []),
    ...(trends.length > 0 ? [TREND_NOTE] : []),
  ];
  if (notes.length === 0) return null;
  return html`<p class="legend"><a href="#runs">All runs</a> <a href="#suite-runs">All suite runs</a> <span class="hint">Select a point in a chart to open its report.</span></p>
<details><summary>How to read the charts</summary>${notes.map((note) => html`<p>${note}</p>`)}</details>
`;
}

function metricsOverTime({ trends, plotted, links, shown }: Charts): Html {
  if (trends.length === 0)
    return html`<h2 id="metrics">Metrics over time</h2><p class="soft">No metrics yet. A suite tracks those that its file lists under "metrics".</p>`;
  const rest = plotted.filter((trend) => !shown.has(trend));
  const hidden = trends.filter((trend) => !shown.has(trend)).length - rest.length;
  const targets = targetsOf(trends);
  const drawn = rest.flatMap((trend) => trendChart(trend, chartId(plotted, trend) as string, targets, links) ?? []);
  const title = trends.some((trend) => shown.has(trend)) ? "More metrics over time" : "Metrics over time";
  return html`${drawn.length === 0 ? null : html`<h2 id="metrics">${title}</h2><div class="charts">${drawn}</div>`}
${hidden === 0 ? null : html`<p class="soft">${hidden} more charts are omitted: the same metrics for other plans, and metrics no longer tracked. Select two runs to compare all their metrics.</p>`}
<h2 id="changes">Change points</h2>
${stepsTable(trends, links)}`;
}

function withBaselines(trend: Trend, standings: readonly SuiteStanding[], names: TargetNames): Trend {
  const ofTrend = standings.flatMap(({ latest, all }) => all.filter((one) => isTrendOf(trend, latest.suite, one)));
  const lines = trend.lines.map((line) => {
    const standing = ofTrend.find(({ series }) => names.shorten(series.target) === line.target);
    if (standing === undefined || standing.baselineFrom === null) return line;
    const level = baselineLevel(standing);
    return level === null ? line : { ...line, baseline: { ...level, suiteRun: standing.baselineFrom } };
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
  const suspected = standing.suspected.map((one) => ({ ...one, run: names.shorten(one.run) }));
  return { ...standing, latest: names.shorten(standing.latest), open, suspected };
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
