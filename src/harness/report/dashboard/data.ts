/** Collects the data of the dashboard's script. */

import { getOrAdd } from "../../../base/get-or-add.ts";
import { methodKey } from "../../metrics/method.ts";
import { type PlanVersions, planVersionsOf } from "../../metrics/trends/plan-versions.ts";
import { Successions } from "../../metrics/trends/successions.ts";
import { type SuiteEntry, type SuiteMetric, type SuiteRun, testedBuild } from "../../model/suite-run.ts";
import { median } from "../../stats/median.ts";
import { caveatClauses, STALLED_CLAUSE } from "../text/baselines.ts";
import { startTimeOf } from "../text/dates.ts";
import { entryHeadline } from "../text/suite-answer.ts";
import type { ReportLinks } from "./links.ts";
import type { DashboardData, RowData } from "./model.ts";
import { failureAgainstHistory, type RunRow, type SuiteTable, warningAgainstHistory } from "./table.ts";

/** Significant digits kept of a metric's value: one more than is displayed. */
const DIGITS = 4;
/** Older suite runs keep only the displayed digits, because the values are half of a large page. */
const PRECISE_RUNS = 180;
const NOISE_VALUES_MIN = 6;
/** The median difference of two normal values, times this, is three standard deviations of their difference. */
const NOISE_DIFFERENCES = 3 / 0.6745;

export function dashboardData(folder: string, tables: readonly SuiteTable[], links: ReportLinks): DashboardData {
  return {
    folder,
    suites: tables.map(({ suiteRuns, rows }) => {
      const oldestFirst = suiteRuns.toReversed();
      const versionOf = planVersionsOf(oldestFirst, new Successions(oldestFirst));
      return {
        suiteRuns: suiteRuns.map(startTimeOf),
        starts: suiteRuns.map(({ startedAt }) => startedAt),
        rows: rows.map((row) => rowData(row, suiteRuns, versionOf, links)),
      };
    }),
  };
}

function rowData(
  { label, runs }: RunRow,
  suiteRuns: readonly SuiteRun[],
  versionOf: PlanVersions,
  links: ReportLinks,
): RowData {
  const all = <Value>(of: (run: SuiteEntry, suiteRun: SuiteRun) => Value): (Value | null)[] =>
    runs.map((run, column) => (run === null ? null : of(run, suiteRuns[column] as SuiteRun)));
  const metrics = new Map<string, { readonly metric: SuiteMetric; readonly values: (number | null)[] }>();
  runs.forEach((run, column) => {
    for (const metric of run === null ? [] : shownMetrics(run)) {
      const known = metrics.get(metric.name) ?? { metric, values: new Array<number | null>(runs.length).fill(null) };
      metrics.set(metric.name, known);
      known.values[column] = Number(metric.value.toPrecision(column < PRECISE_RUNS ? DIGITS : DIGITS - 1));
    }
  });
  return {
    label,
    versions: all(testedBuild),
    plans: all((run) => versionOf(run).id),
    headlines: all(
      (run, suiteRun) =>
        failureAgainstHistory(run, suiteRun) ?? warningAgainstHistory(run, suiteRun) ?? entryHeadline(run),
    ),
    commands: all(({ command }) => command),
    reports: all(({ report }) => (report !== null && links.has(report) ? report : null)),
    metrics: [...metrics.values()].map(({ metric: { name, unit, better }, values }) => {
      const isOwn = (metric: SuiteMetric): boolean => metric.name === name;
      const stalled = runs.flatMap((run, column) => (run?.stalledFigures?.some(isOwn) ? [column] : []));
      const methods = changesIn(all((run) => methodKey(shownMetrics(run).find(isOwn) ?? {})));
      const noise = noiseOf(values.filter((_, column) => !stalled.includes(column)));
      const caveats = new Map<string, number[]>();
      for (const [column, run] of runs.entries()) {
        const clauses = stalled.includes(column) ? [STALLED_CLAUSE] : caveatClauses(run?.figures.find(isOwn) ?? {});
        for (const clause of clauses) getOrAdd(caveats, clause, () => []).push(column);
      }
      return {
        name,
        unit,
        better,
        values,
        ...(caveats.size > 0 && { caveats: Object.fromEntries(caveats) }),
        methods,
        noise,
      };
    }),
  };
}

function shownMetrics({ figures, stalledFigures = [] }: SuiteEntry): readonly SuiteMetric[] {
  return [...figures, ...stalledFigures];
}

/** Estimated from the differences between consecutive suite runs, whose median a few change points do not move. */
function noiseOf(values: readonly (number | null)[]): number | null {
  const logs = values.flatMap((value) => (value === null || value <= 0 ? [] : [Math.log(value)]));
  if (logs.length < NOISE_VALUES_MIN) return null;
  const differences = logs.slice(1).map((log, i) => Math.abs(log - (logs[i] as number)));
  return Number((NOISE_DIFFERENCES * median(differences)).toPrecision(2));
}

/** A method rarely changes, so one for each value would only enlarge the page. */
function changesIn(methods: readonly (string | null)[]): readonly (readonly [number, string])[] {
  const changes: [number, string][] = [];
  for (const [at, method] of methods.entries())
    if (method !== null && method !== changes.at(-1)?.[1]) changes.push([at, method]);
  return changes;
}
