/** Assembles the trend dashboard (index.html) from the suite history. */
import { trendsOf } from "../../metrics/trends/trends.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { htmlDocument } from "../document.ts";
import { embeddedJson, type Html, html, raw } from "../html.ts";
import { packed, policyFor } from "../scripts.ts";
import { stepsTable } from "./change-points.ts";
import { chartsOf } from "./charts.ts";
import { dashboardData } from "./data.ts";
import { runsGrid } from "./grid.ts";
import { latestSuiteRun } from "./latest.ts";
import type { ReportLinks } from "./links.ts";
import { suiteRunList } from "./list.ts";
import { dashboardScript } from "./script.ts";
import { DASHBOARD_STYLE } from "./style.ts";
import { suiteTables } from "./table.ts";

export interface DashboardInput {
  /** The reports folder, for use in displayed commands. */
  readonly folder: string;
  /** The suite runs to show, oldest first. */
  readonly suiteRuns: readonly SuiteRun[];
  /** Warnings about parts of the history that the dashboard omits. */
  readonly missing: readonly string[];
}

/** The dashboard as one self-contained HTML page. */
export function dashboardPage({ folder, suiteRuns, missing }: DashboardInput, links: ReportLinks): string {
  const tables = suiteTables(suiteRuns);
  const trends = trendsOf(suiteRuns);
  const script = dashboardScript();
  const body = html`${tables.length === 0 ? html`<h1>No suite runs yet</h1>` : tables.map((table) => latestSuiteRun(table, links))}
<main>
${missing.map((text) => html`<p class="warning">${text}</p>`)}
<h2 id="changes">Regressions and improvements</h2>
${stepsTable(trends)}
<h2 id="runs">All runs</h2>
<p class="legend soft"><b class="p">✓</b>passed <b class="f">✗</b>failed <b class="k">k</b>known failure <b class="i">?</b>inconclusive <b class="s">–</b>skipped <b class="off">18</b>noisy host</p>
<p class="hint">Select a run to see its result, and a second one to compare them.</p>
${tables.map((table, i) => html`${suiteHeading(tables.length, table.suite)}${runsGrid(table, i)}`)}
<h2 id="metrics">Metrics over time</h2>
${chartsOf(trends)}
<h2 id="suite-runs">All suite runs</h2>
${suiteRunList([...suiteRuns].reverse(), links)}
</main>
<aside id="chosen" hidden aria-label="selected runs"><button type="button">Close</button><h2 role="status"></h2><div></div></aside>
<script type="application/json" id="packed-runs">${embeddedJson(packed(JSON.stringify(dashboardData(folder, tables, links))))}</script>
<script>${raw(script)}</script>`;
  return htmlDocument({
    title: "faultline: trend dashboard",
    policy: policyFor([script]),
    style: DASHBOARD_STYLE,
    body,
  });
}

function suiteHeading(suites: number, suite: string): Html | null {
  return suites === 1 ? null : html`<h3>${suite}</h3>`;
}
