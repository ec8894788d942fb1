/** What Markdown and the terminal show of a suite run besides its outcome. */
import { buildText } from "../../model/build.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { formatFigure } from "../../report/format.ts";
import { plain, table } from "../../report/markdown.ts";
import { machineText } from "./host-probes.ts";

/** "ts: 0.1.0 (f09421d), etcd: 3.4.23, label rc1"; empty where no run recorded a build. */
export function buildsText({ runs, label }: SuiteRun): string {
  const builds = runs.flatMap(({ target, build, part }) =>
    build === undefined || part === "mustFail" ? [] : [`${target}: ${buildText(build)}`],
  );
  return [...new Set(builds), ...(label === undefined ? [] : [`label ${label}`])].join(", ");
}

export function markdownOfNight(night: SuiteRun): string {
  const [head = [], ...rows] = figureRows(night.runs);
  const [builds, machine] = [buildsText(night), machineText(night)];
  return [
    ...(builds === "" ? [] : [plain(`Builds: ${builds}`)]),
    ...(machine === "" ? [] : [plain(`Noisy host: ${machine}`)]),
    ...(rows.length === 0 ? [] : [table(head, rows)]),
  ].join("\n\n");
}

/** The night's figures, a column for each target; the first row names them. None where there are no figures. */
export function figureRows(runs: readonly SuiteEntry[]): readonly (readonly string[])[] {
  const targets = [...new Set(runs.flatMap(({ target, figures }) => (figures.length > 0 ? [target] : [])))];
  const rows = new Map<string, Map<string, string>>();
  for (const { plan, target, figures } of runs)
    for (const figure of figures) {
      const row = rows.get(`${plan}: ${figure.name}`) ?? new Map<string, string>();
      rows.set(`${plan}: ${figure.name}`, row.set(target, formatFigure(figure)));
    }
  return [
    ["", ...targets],
    ...[...rows].map(([name, row]) => [name, ...targets.map((target) => row.get(target) ?? "")]),
  ];
}
