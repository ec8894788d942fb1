/** The result of `suite` and `merge`, as a document. */

import { dirname, join } from "node:path";
import { openLimitsOf } from "../../metrics/trends/open-limits.ts";
import { measuredChanges } from "../../metrics/trends/paired-trends.ts";
import { type SeriesStanding, seriesSubject } from "../../metrics/trends/standing.ts";
import { fullBuildText } from "../../model/build.ts";
import { COST_CASES, COST_MEASURE_NAMES, costMetricName } from "../../model/costs.ts";
import { isSystemError } from "../../model/exit.ts";
import { formatDuration } from "../../model/format.ts";
import { type Evidence, evidenceOf, failuresIn, leadingReason } from "../../model/outcome.ts";
import {
  leadingRun,
  limitSubject,
  type PairedChange,
  runSubject,
  type SuiteEntry,
  type SuiteRun,
} from "../../model/suite-run.ts";
import { nextStepsOf } from "../../report/document/head.ts";
import type { ExportedMetric, NextStep, ResultDocument, ResultSection } from "../../report/document/result.ts";
import { acceptingSteps } from "../../report/text/accepting.ts";
import {
  type BaselineRow,
  BRIEF_ROWS,
  baselineBlocks,
  baselineRows,
  coarseSeriesText,
  shownStandings,
} from "../../report/text/baselines.ts";
import { onsetSteps, onsetsOf, ownSteps } from "../../report/text/onset.ts";
import { openLimitSteps } from "../../report/text/open-limit.ts";
import { pairedBlocks } from "../../report/text/paired-change.ts";
import { alsoWorseText } from "../../report/text/paired-headline.ts";
import { regressionAdvice } from "../../report/text/regression.ts";
import { simulationSteps } from "../../report/text/simulation.ts";
import { type SuiteAnswer, suiteAnswer } from "../../report/text/suite-answer.ts";
import { suiteCaveats } from "../../report/text/suite-caveats.ts";
import { passAnswer } from "../../report/text/suite-pass.ts";
import { targetsOfSuiteRun } from "../../report/text/target-names.ts";
import { uploadedPack, uploadedPacksIn } from "../../run/pack/file.ts";
import { DASHBOARD_FILE } from "../../stored/reports-folder.ts";
import { RunFileError } from "../../stored/run-file-error.ts";
import { SUITE_HISTORY_FILE, type SuiteHistoryReader } from "../../stored/suite-history.ts";
import { deviationSteps } from "./accepting.ts";
import { continuationsIn, replacedTargetsIn } from "./against-history.ts";
import { countsText, type DecidedSuiteRun, outcomeOfEntry } from "./outcome.ts";

/** GitHub rejects a comment of more than 65,536 characters. */
const MARKDOWN_ROWS_MAX = 200;

/** `reportsDir` holds the suite run, and `baselineDir` the history with which it was compared. */
export function suiteRunResult(
  suiteRun: DecidedSuiteRun,
  reportsDir: string,
  baselineDir: string,
  readHistory: SuiteHistoryReader,
): ResultDocument {
  const { suite, outcome, runs, tookMs, night } = suiteRun;
  const builds = buildsText(suiteRun);
  const history = historyIn(baselineDir, readHistory);
  const standings = shownStandings(suiteRun, history);
  // A shard lacks the history that tells when a regression began.
  const openLimits = (suiteRun.shard?.of ?? 1) > 1 ? [] : openLimitsOf(suiteRun, history);
  const answer = suiteAnswer(suiteRun, openLimits);
  const steps =
    answer === null
      ? [...stepsAfter(suiteRun, standings, reportsDir), ...onsetSteps(suiteRun), ...openLimitSteps(openLimits)]
      : withSearchFirst(answer, [...reportSteps(answer.run, reportsDir), ...onsetSteps(suiteRun)]);
  const evidence = evidenceOf(outcome).filter((one) => one.kind !== "pass" && !isCutShort(one, suiteRun));
  // A failure's headline already counts the other affected metrics, and the table shows them.
  const alsoWorse =
    answer?.change.status === "INCONCLUSIVE"
      ? alsoWorseText(answer.change, answer.run.comparison?.changes ?? [])
      : null;
  const passed = passAnswer(suiteRun)?.headline;
  const headline = answer?.headline ?? (passed === undefined ? suiteRun.headline : `${passed}; ${suiteRun.headline}`);
  return {
    name: suite,
    outcome,
    headline,
    caveats: suiteCaveats(suiteRun),
    choosesCaveats: true,
    // A comparison's headline replaces the one that has the counts.
    countsKnown: answer === null,
    explainsDoubts: leadingRun(suiteRun) !== undefined,
    json: { ...suiteRun, headline },
    exported: exportedOf(suiteRun),
    targets: [...targetsOfSuiteRun(suiteRun), ...replacedTargetsIn(outcome.notes)],
    evidence: answer === null ? evidence : withoutRepeats(evidence, answer),
    next: [...runs.flatMap(simulationSteps), ...steps, ...deviationSteps(runs), ...acceptingSteps(runs)],
    stepsOfFailures: [
      ...runs.flatMap((run) => simulationSteps(run).map((step) => ({ subject: runSubject(run), steps: [step] }))),
      ...onsetsOf(suiteRun).map((one) => ({ subject: one.onset.subject, steps: ownSteps(one) })),
    ],
    opens: join(reportsDir, DASHBOARD_FILE),
    terminal: {
      label: `${suite}, ${formatDuration(tookMs * 1e6)}`,
      footer: [
        ["runs", join(reportsDir, night)],
        ["history", join(reportsDir, SUITE_HISTORY_FILE)],
        ["dashboard", join(reportsDir, DASHBOARD_FILE)],
      ],
    },
    sections: [
      { blocks: [builds === "" ? null : `Builds: ${builds}`, answer && `Runs: ${countsText(runs, outcome)}`] },
      // With --verbose, these sentences are among the evidence.
      { verbose: false, blocks: continuationsIn(outcome.notes) },
      ...metricSections(baselineRows(standings), suiteRun),
      { only: ["terminal"], verbose: false, blocks: pairedBlocks(suiteRun, true) },
      { verbose: true, blocks: pairedBlocks(suiteRun) },
      { blocks: [alsoWorse] },
    ],
  };
}

/** Puts `inserted` after the search for the leading change, which may begin with lists, and before its acceptance. */
function withSearchFirst({ steps }: SuiteAnswer, inserted: readonly NextStep[]): readonly NextStep[] {
  return steps.toSpliced(steps.findIndex(({ details }) => details === undefined) + 1, 0, ...inserted);
}

/** The runs of a search are left out, because their faults differ. A run on a shared node has no `figures`. */
function exportedOf({ runs }: SuiteRun): readonly ExportedMetric[] {
  const costs = COST_CASES.flatMap((costCase) =>
    COST_MEASURE_NAMES.map((measure) => costMetricName(costCase, measure)),
  );
  return runs
    .filter(({ part }) => part !== "search")
    .flatMap(({ plan, target, figures, comparison }) => {
      const ratios = comparison === undefined ? [] : measuredChanges(comparison, costs).map(asRatio);
      return [...figures, ...ratios].map((metric) => ({ ...metric, plan, target }));
    });
}

/** A tracker's thresholds are relative to earlier values, which works for a ratio but not for a change around zero. */
function asRatio({ metric, change, low, high, bound }: PairedChange): Omit<ExportedMetric, "plan" | "target"> {
  const ratio = { name: metric, value: 1 + change, unit: "ratio" } as const;
  // A ratio to a floor is one end of an interval whose other end is unknown.
  if (bound !== undefined)
    return { ...ratio, interval: bound === "lower" ? { low: 1 + change } : { high: 1 + change } };
  return { ...ratio, interval: { ...(low !== null && { low: 1 + low }), ...(high !== null && { high: 1 + high }) } };
}

/**
 * Keeps the closing block from saying anything twice. A summary that equals the headline is not printed, so the leading
 * change's summary is set to the headline. Its details, such as the repeat command, are removed from the entry's other
 * reasons.
 */
function withoutRepeats(evidence: readonly Evidence[], { run, change, headline }: SuiteAnswer): readonly Evidence[] {
  if (!run.comparison?.changes.includes(change)) return evidence;
  // A suite's reasons have their entry as their subject, and keep the entry's order.
  const ofEntry = evidence.filter(({ subject }) => subject === runSubject(run));
  const { reasons } = outcomeOfEntry(run.evidence ?? []);
  const stated = ofEntry[reasons.findIndex(({ subject }) => subject === limitSubject(change.limit))];
  if (stated === undefined) return evidence;
  const shortened = (one: Evidence): Evidence => ({
    ...one,
    details: (one.details ?? []).filter((line) => !stated.details?.includes(line)),
  });
  const others = evidence.filter((one) => one !== stated).map((one) => (ofEntry.includes(one) ? shortened(one) : one));
  return [{ ...stated, summary: headline }, ...others];
}

/** Whether a limit is undecided only because another limit failed, which ended the comparison. */
function isCutShort({ subject, cause }: Evidence, { runs }: SuiteRun): boolean {
  const changes = runs.find((run) => runSubject(run) === subject)?.comparison?.changes ?? [];
  return cause === "too-few-samples" && changes.some(({ status }) => status === "FAIL");
}

/** The advice for the first reason, and the report of the run that it comes from. */
function stepsAfter(
  suiteRun: DecidedSuiteRun,
  standings: readonly SeriesStanding[],
  reportsDir: string,
): readonly NextStep[] {
  const { outcome } = suiteRun;
  const subject = leadingReason(outcome)?.subject;
  const regression = standings.find(({ series }) => seriesSubject(series) === subject)?.regression;
  const hasCommand = onsetsOf(suiteRun).some(({ onset }) => onset.subject === subject && onset.bisect !== undefined);
  if (regression) return hasCommand ? [] : [{ text: regressionAdvice(regression) }];
  const run = leadingRun(suiteRun);
  if (run === undefined) return nextStepsOf(outcome);
  // A simulation has no report for the general advice to refer to.
  if (run.shrinkCommand !== undefined) return [];
  const { part, report, previous } = run;
  // Each of the two runs has passed, so neither report alone shows what is wrong.
  const previousReport = previous?.runs.at(-1)?.report;
  if (report && previousReport && outcome.reasons[0]?.kind === "regression")
    return [
      { text: `Open the report of ${subject}, whose own checks passed: \`${join(reportsDir, report)}\`` },
      { text: `Compare its timeline with that of the previous build: \`${join(reportsDir, previousReport)}\`` },
    ];
  const open = reportSteps(run, reportsDir);
  // Suggest the pack only for a failure. The pack of a known failure would not explain a missed threshold or a doubt.
  const isPacked = failuresIn(outcome.reasons.slice(0, 1)).length > 0;
  const download = report && isPacked ? downloadStep(dirname(join(reportsDir, report)), part === "hunts") : null;
  if (download !== null) return [...open, download];
  return [...open, ...nextStepsOf(outcome)];
}

function reportSteps(run: SuiteEntry, reportsDir: string): readonly NextStep[] {
  return run.report ? [{ text: `Open the report of ${runSubject(run)}: \`${join(reportsDir, run.report)}\`` }] : [];
}

/** `folder` has an entry's report. The runs of a hunt are beside it. */
function downloadStep(folder: string, isHunt: boolean): NextStep | null {
  const path = isHunt ? uploadedPacksIn(dirname(folder)) : uploadedPack(folder);
  const what = isHunt ? "the packs that the report names" : "the run's pack";
  return path === null ? null : { text: `Download ${what}, which you can pass to \`run\` or \`shrink\`: \`${path}\`` };
}

/** For example "ts: 0.1.0 (f09421d), etcd: 3.4.23, label rc1". Empty if no run recorded a build. */
function buildsText({ runs, label }: SuiteRun): string {
  const builds = runs.flatMap(({ target, build, part }) =>
    build === undefined || part === "mustFail" ? [] : [`${target}: ${fullBuildText(build)}`],
  );
  return [...new Set(builds), ...(label === undefined ? [] : [`label ${label}`])].join(", ");
}

/** The largest changes, and the whole table for those who ask. */
function metricSections(rows: readonly BaselineRow[], suiteRun: SuiteRun): readonly ResultSection[] {
  const brief = baselineBlocks(rows, BRIEF_ROWS);
  const isWhole = rows.length <= BRIEF_ROWS;
  return [
    { verbose: false, blocks: brief },
    { only: ["terminal"], verbose: true, blocks: baselineBlocks(rows, rows.length) },
    { blocks: [coarseSeriesText(rows, suiteRun)] },
    {
      title: "More metrics",
      only: ["markdown"],
      folded: true,
      blocks: isWhole ? [] : baselineBlocks(rows, MARKDOWN_ROWS_MAX),
    },
  ];
}

/**
 * Empty if the history is unreadable. A shard or an interrupted suite run first reads it here, and must still publish.
 */
function historyIn(folder: string, readHistory: SuiteHistoryReader): readonly SuiteRun[] {
  try {
    return readHistory(folder).suiteRuns;
  } catch (error) {
    if (isSystemError(error) || error instanceof RunFileError) return [];
    throw error;
  }
}
