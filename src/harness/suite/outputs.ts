/** The result of `suite` and `merge`, as a document. */

import { join } from "node:path";
import { buildText } from "../model/build.ts";
import { formatDuration, formatMetric } from "../model/format.ts";
import { evidenceOf } from "../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../model/suite-run.ts";
import { hostNoiseText } from "../report/dashboard/text.ts";
import { DASHBOARD_FILE } from "../report/dashboard/write.ts";
import { nextStepsOf } from "../report/document/head.ts";
import type { NextStep, ResultDocument } from "../report/document/result.ts";
import { withCaveat } from "../report/text/indicative.ts";
import { distinctWarnings } from "../report/text/series-warnings.ts";
import { targetsOfSuiteRun } from "../report/text/target-names.ts";
import { SUITE_HISTORY_FILE } from "../stored/suite-history.ts";
import { continuationsIn, replacedTargetsIn } from "./against-history.ts";
import { type DecidedSuiteRun, suiteHeadline } from "./outcome.ts";

/** `reportsDir` is the directory that holds the suite history. */
export function suiteRunResult(suiteRun: DecidedSuiteRun, reportsDir: string): ResultDocument {
  const { suite, outcome, runs, tookMs, night } = suiteRun;
  const [columns = [], ...rows] = metricRows(runs);
  const [builds, noise] = [buildsText(suiteRun), hostNoiseText(suiteRun)];
  return {
    name: suite,
    outcome,
    headline: suiteHeadline(runs, outcome, distinctWarnings(outcome.notes).length),
    json: suiteRun,
    targets: [...targetsOfSuiteRun(suiteRun), ...replacedTargetsIn(outcome.notes)],
    evidence: evidenceOf(outcome).filter(({ kind }) => kind !== "pass"),
    next: stepsAfter(suiteRun, reportsDir),
    terminal: {
      label: `${suite}, ${formatDuration(tookMs * 1e6)}`,
      footer: [
        ["runs", join(reportsDir, night)],
        ["history", join(reportsDir, SUITE_HISTORY_FILE)],
        ["dashboard", join(reportsDir, DASHBOARD_FILE)],
      ],
    },
    sections: [
      {
        blocks: [
          builds === "" ? null : `Builds: ${builds}`,
          noise === "" ? null : { text: `Noisy host: ${noise}`, style: "warning" },
        ],
      },
      // With --verbose, these sentences are among the evidence.
      { verbose: false, blocks: continuationsIn(outcome.notes) },
      { verbose: true, blocks: [{ columns, rows }] },
    ],
  };
}

/** The advice for the first reason, and the report of the run that it comes from. */
function stepsAfter({ outcome, runs }: DecidedSuiteRun, reportsDir: string): readonly NextStep[] {
  const subject = outcome.reasons[0]?.subject;
  const wanted = outcome.status === "FAIL" ? "failed" : "inconclusive";
  const report = runs.find((run) => runSubject(run) === subject && run.outcome === wanted)?.report;
  const open = report ? [{ text: `Open the report of ${subject}: \`${join(reportsDir, report)}\`` }] : [];
  return [...open, ...nextStepsOf(outcome)];
}

/** For example "ts: 0.1.0 (f09421d), etcd: 3.4.23, label rc1". Empty if no run recorded a build. */
function buildsText({ runs, label }: SuiteRun): string {
  const builds = runs.flatMap(({ target, build, part }) =>
    build === undefined || part === "mustFail" ? [] : [`${target}: ${buildText(build)}`],
  );
  return [...new Set(builds), ...(label === undefined ? [] : [`label ${label}`])].join(", ");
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
      // A cell has no room for the caveat's text, which the dashboard gives.
      const caveat = noisyFigures === undefined ? metric.caveat && "indicative" : "noisy";
      rows.set(`${plan}: ${metric.name}`, row.set(target, withCaveat(formatMetric(metric), caveat)));
    }
  return [
    ["", ...targets],
    ...[...rows].map(([name, row]) => [name, ...targets.map((target) => row.get(target) ?? "")]),
  ];
}
