import { type SuiteEntry, type SuiteMetric, type SuiteRun, testedBuild } from "../../model/suite-run.ts";
import type { PageLinks } from "./links.ts";
import type { RunRow, SuiteTable } from "./table.ts";
import { momentOf } from "./text.ts";

/** Of a figure's value: as many as people see, and one more. */
const DIGITS = 4;

/** What the page's script knows of all runs, to lay any two side by side. Each list is in the order of the nights: so it packs well. */
export interface IndexData {
  /** Where the runs' folders lie, as the index was asked for. */
  readonly folder: string;
  readonly suites: readonly { readonly nights: readonly string[]; readonly rows: readonly RowData[] }[];
}

interface RowData {
  readonly label: string;
  readonly versions: readonly (string | null)[];
  readonly headlines: readonly (string | null)[];
  readonly commands: readonly (string | null)[];
  /** Of pages that are still there. */
  readonly reports: readonly (string | null)[];
  readonly figures: readonly (Omit<SuiteMetric, "value"> & { readonly values: readonly (number | null)[] })[];
}

export function indexData(folder: string, tables: readonly SuiteTable[], links: PageLinks): IndexData {
  return {
    folder,
    suites: tables.map(({ nights, rows }) => ({
      nights: nights.map(momentOf),
      rows: rows.map((row) => rowData(row, nights, links)),
    })),
  };
}

function rowData({ label, runs }: RunRow, nights: readonly SuiteRun[], links: PageLinks): RowData {
  const all = <Value>(of: (run: SuiteEntry, night: SuiteRun) => Value): (Value | null)[] =>
    runs.map((run, column) => (run === null ? null : of(run, nights[column] as SuiteRun)));
  const figures = new Map<string, { readonly figure: SuiteMetric; readonly values: (number | null)[] }>();
  runs.forEach((run, column) => {
    for (const figure of run?.figures ?? []) {
      const known = figures.get(figure.name) ?? { figure, values: new Array<number | null>(runs.length).fill(null) };
      figures.set(figure.name, known);
      known.values[column] = Number(figure.value.toPrecision(DIGITS));
    }
  });
  return {
    label,
    versions: all(testedBuild),
    headlines: all(({ headline }) => headline),
    commands: all(({ command }) => command),
    reports: all(({ report }) => (report !== null && links.has(report) ? report : null)),
    figures: [...figures.values()].map(({ figure: { name, unit, better }, values }) => ({
      name,
      unit,
      better,
      values,
    })),
  };
}
