/** The dashboard's unresolved regressions: confirmed by the suite's gate, and neither fixed nor accepted. */

import { BASELINE_MIN, CONFIRMING_RUNS } from "../../metrics/trends/baseline.ts";
import { type Regression, type SeriesStanding, seriesSubject, standingsOf } from "../../metrics/trends/standing.ts";
import { Successions } from "../../metrics/trends/successions.ts";
import { formatChange, formatCount, plural } from "../../model/format.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, type Row } from "../document/table.ts";
import { coarseSeriesText } from "../text/baselines.ts";
import { dayOf } from "../text/dates.ts";
import { metricPhrase } from "../text/metric-change.ts";
import {
  acceptanceText,
  doubtText,
  inheritanceText,
  levelStartOf,
  levelText,
  onsetText,
  regressionSize,
} from "../text/regression.ts";
import { type ReportLinks, reportLinks } from "./links.ts";
import type { PairedStanding } from "./paired.ts";

/** Number of regressions that are shown expanded; the rest, up to `LISTED_MAX`, are collapsed. */
const EXPANDED = 5;
const LISTED_MAX = 200;

export interface OpenRegression extends SeriesStanding {
  readonly regression: Regression;
}

export interface SuspectedRegression extends SeriesStanding {
  readonly suspicion: NonNullable<SeriesStanding["suspicion"]>;
}

/** How a suite's metrics stand after its latest run. */
export interface SuiteStanding {
  readonly latest: SuiteRun;
  /** Certain regressions before doubtful ones, and the largest first. */
  readonly open: readonly OpenRegression[];
  /** The largest first. */
  readonly suspected: readonly SuspectedRegression[];
  readonly all: readonly SeriesStanding[];
  readonly metrics: number;
  /** Number of metrics in which a regression could not have been found. */
  readonly unchecked: number;
}

/** `history` is the whole history, oldest first, so that the baselines are those of the gate. */
export function suiteStanding(latest: SuiteRun, history: readonly SuiteRun[]): SuiteStanding {
  const earlier = history.filter(({ suite }) => suite === latest.suite).flatMap(({ runs }) => runs);
  const successions = new Successions(history);
  const subjectOf = (run: SuiteEntry): string => successions.subjectOf(latest.suite, run);
  // A regression remains unresolved while its plan is skipped or fails to start, and so has no metrics.
  const withNames = (run: SuiteEntry): SuiteEntry => {
    if (run.figures.length > 0 || run.unmeasured !== undefined) return run;
    const last = earlier.findLast((one) => one.figures.length > 0 && subjectOf(one) === subjectOf(run));
    return { ...run, unmeasured: last?.figures.map(({ name }) => name) ?? [] };
  };
  const all = standingsOf({ ...latest, runs: latest.runs.map(withNames) }, history, latest.gate?.accepted ?? []);
  const doubt = ({ regression }: OpenRegression): number => (doubtText(regression) === "" ? 0 : 1);
  const open = all
    .filter((one): one is OpenRegression => one.regression !== null)
    .sort((a, b) => doubt(a) - doubt(b) || regressionSize(b.regression) - regressionSize(a.regression));
  const suspected = all
    .filter((one): one is SuspectedRegression => one.suspicion !== null)
    .sort((a, b) => regressionSize(b.suspicion) - regressionSize(a.suspicion));
  return {
    latest,
    open,
    suspected,
    all,
    metrics: all.length,
    unchecked: all.filter(({ isChecked }) => !isChecked).length,
  };
}

/** The subject of a regression's evidence in its suite run's outcome. */
export function regressionSubject({ run, series }: SeriesStanding): string {
  return seriesSubject({ ...series, target: run.target });
}

/** The links to the reports around a regression's start, and to its latest one. */
export function regressionLinks({ last, first, latest }: Regression, links: ReportLinks): Html | null {
  return reportLinks(
    [
      ["last good run", last.run],
      ["first bad run", first.run],
      ["latest run", latest.run],
    ],
    links,
  );
}

/** The id of the chart that shows a regression, or null if it has none. */
export type ChartOf = (open: OpenRegression) => string | null;

/** Null if the suite tracks no metrics. */
export function regressionsCard(
  standing: SuiteStanding,
  paired: PairedStanding,
  chartOf: ChartOf,
  links: ReportLinks,
): Html | null {
  const { open, suspected, metrics, unchecked } = standing;
  if (metrics === 0) return null;
  const caveat = html`<span class="soft">${formatCount(unchecked)} of ${formatCount(metrics)} metrics could not be checked for regressions: not measured, or fewer than ${BASELINE_MIN} earlier values of this plan on this kind of host.</span>`;
  if (open.length === 0) {
    const coarse = coarseSeriesText(standing.all, standing.latest);
    const isPaired = paired.charts.some(({ isCurrent }) => isCurrent);
    const isClear = unchecked < metrics && suspected.length === 0 && paired.limits.length === 0 && !paired.hasWarning;
    const finding = html`<b>No unresolved regression${coarse === null || isPaired ? "" : ", but a large one could go unnoticed"}.</b> `;
    return html`<p class="no-regression">${isClear ? finding : null}${coarse === null ? null : `${coarse} `}${unchecked === 0 ? null : caveat}</p>
`;
  }
  const table = (some: readonly OpenRegression[]): Html => regressionsTable(some, chartOf, links);
  const listed = open.slice(0, LISTED_MAX);
  const rest = listed.slice(EXPANDED);
  const hints = listed.map(
    ({ run, series, regression }) => `${acceptanceText(series, levelStartOf(regression))}\nrepeat: ${run.command}`,
  );
  return html`<section class="regressions"><h2>${plural(open.length, "unresolved regression")}</h2>
${table(listed.slice(0, EXPANDED))}
${rest.length === 0 ? null : html`<details><summary>${rest.length} more${listed.length < open.length ? ` of ${open.length - EXPANDED}` : ""}</summary>${table(rest)}</details>`}
<details><summary>How to repeat or accept ${open.length === 1 ? "it" : "them"}</summary><pre>${hints.join("\n\n")}</pre></details>
${unchecked === 0 ? null : html`<p>${caveat}</p>`}</section>
`;
}

/** Regressions that began together share a heading. */
function regressionsTable(open: readonly OpenRegression[], chartOf: ChartOf, links: ReportLinks): Html {
  const groups = new Map<string, Row[]>();
  for (const one of open) {
    const { run, series, regression } = one;
    const doubt = doubtText(regression);
    const heading = `Since ${dayOf(regression.first.suiteRun)}, ${onsetText(regression)}${inheritanceText(regression)}${doubt}`;
    const [name, chart] = [metricPhrase(series.metric), chartOf(one)];
    const row = [
      html`${chart === null ? name : html`<a href="#${chart}">${name}</a>`} (${runSubject(run)})`,
      levelText(regression, "before"),
      levelText(regression, "after"),
      html`<b class="${doubt === "" ? "worse" : "host"}">${formatChange(regression.after / regression.before)}</b>`,
      regressionLinks(regression, links) ?? html`<span class="soft">no longer kept</span>`,
    ];
    groups.set(heading, [...(groups.get(heading) ?? []), row]);
  }
  const rows = [...groups].flatMap(([heading, some]) => [{ heading }, ...some]);
  return dataTable(
    [
      { title: "metric", kind: "name" },
      "baseline",
      `last ${CONFIRMING_RUNS} runs`,
      "change",
      { title: "reports", kind: "text" },
    ],
    rows,
  );
}
