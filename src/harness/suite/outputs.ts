/** The builds, host noise and metrics of a suite run, as the terminal and the Markdown summary show them. */
import { buildText } from "../model/build.ts";
import { formatMetric } from "../model/format.ts";
import type { SuiteEntry, SuiteRun } from "../model/suite-run.ts";
import { plain, table } from "../report/document/markdown.ts";
import { hostNoiseText } from "./host-probes.ts";

/** For example "ts: 0.1.0 (f09421d), etcd: 3.4.23, label rc1". Empty if no run recorded a build. */
export function buildsText({ runs, label }: SuiteRun): string {
  const builds = runs.flatMap(({ target, build, part }) =>
    build === undefined || part === "mustFail" ? [] : [`${target}: ${buildText(build)}`],
  );
  return [...new Set(builds), ...(label === undefined ? [] : [`label ${label}`])].join(", ");
}

export function markdownOfSuiteRun(suiteRun: SuiteRun): string {
  const [head = [], ...rows] = metricRows(suiteRun.runs);
  const [builds, noise] = [buildsText(suiteRun), hostNoiseText(suiteRun)];
  return [
    ...(builds === "" ? [] : [plain(`Builds: ${builds}`)]),
    ...(noise === "" ? [] : [plain(`Noisy host: ${noise}`)]),
    ...(rows.length === 0 ? [] : [table(head, rows)]),
  ].join("\n\n");
}

/** A table with a row for each metric and a column for each target. The first row is the header. */
export function metricRows(runs: readonly SuiteEntry[]): readonly (readonly string[])[] {
  const metricsOf = ({ figures, noisyFigures }: SuiteEntry): SuiteEntry["figures"] => noisyFigures ?? figures;
  const targets = [...new Set(runs.flatMap((run) => (metricsOf(run).length > 0 ? [run.target] : [])))];
  const rows = new Map<string, Map<string, string>>();
  for (const run of runs)
    for (const metric of metricsOf(run)) {
      const { plan, target, noisyFigures } = run;
      const row = rows.get(`${plan}: ${metric.name}`) ?? new Map<string, string>();
      rows.set(`${plan}: ${metric.name}`, row.set(target, `${formatMetric(metric)}${noisyFigures ? " (noisy)" : ""}`));
    }
  return [
    ["", ...targets],
    ...[...rows].map(([name, row]) => [name, ...targets.map((target) => row.get(target) ?? "")]),
  ];
}
