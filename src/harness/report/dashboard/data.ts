/** The data that the dashboard embeds for its script. */
import { type SuiteEntry, type SuiteMetric, type SuiteRun, testedBuild } from "../../model/suite-run.ts";
import type { ReportLinks } from "./links.ts";
import type { RunRow, SuiteTable } from "./table.ts";
import { startTimeOf } from "./text.ts";

/** Significant digits kept of a metric's value: one more than is displayed. */
const DIGITS = 4;

/**
 * All runs, so that the script can compare any two. Stored as one list per field, in suite-run order, which compresses
 * well.
 */
export interface DashboardData {
  /** The reports folder, as it was given on the command line. */
  readonly folder: string;
  readonly suites: readonly { readonly suiteRuns: readonly string[]; readonly rows: readonly RowData[] }[];
}

interface RowData {
  readonly label: string;
  readonly versions: readonly (string | null)[];
  readonly headlines: readonly (string | null)[];
  readonly commands: readonly (string | null)[];
  /** Report paths; null if the report no longer exists. */
  readonly reports: readonly (string | null)[];
  readonly metrics: readonly (Omit<SuiteMetric, "value"> & { readonly values: readonly (number | null)[] })[];
}

export function dashboardData(folder: string, tables: readonly SuiteTable[], links: ReportLinks): DashboardData {
  return {
    folder,
    suites: tables.map(({ suiteRuns, rows }) => ({
      suiteRuns: suiteRuns.map(startTimeOf),
      rows: rows.map((row) => rowData(row, suiteRuns, links)),
    })),
  };
}

function rowData({ label, runs }: RunRow, suiteRuns: readonly SuiteRun[], links: ReportLinks): RowData {
  const all = <Value>(of: (run: SuiteEntry, suiteRun: SuiteRun) => Value): (Value | null)[] =>
    runs.map((run, column) => (run === null ? null : of(run, suiteRuns[column] as SuiteRun)));
  const metrics = new Map<string, { readonly metric: SuiteMetric; readonly values: (number | null)[] }>();
  runs.forEach((run, column) => {
    for (const metric of run?.figures ?? []) {
      const known = metrics.get(metric.name) ?? { metric, values: new Array<number | null>(runs.length).fill(null) };
      metrics.set(metric.name, known);
      known.values[column] = Number(metric.value.toPrecision(DIGITS));
    }
  });
  return {
    label,
    versions: all(testedBuild),
    headlines: all(({ headline }) => headline),
    commands: all(({ command }) => command),
    reports: all(({ report }) => (report !== null && links.has(report) ? report : null)),
    metrics: [...metrics.values()].map(({ metric: { name, unit, better }, values }) => ({
      name,
      unit,
      better,
      values,
    })),
  };
}
