/** Evidence from a suite's history: confirmed regressions, and thresholds that refer to the baseline. */
import { BASELINE_MIN } from "../../metrics/trends/baseline.ts";
import {
  comparableSuiteRuns,
  evaluateAgainstBaseline,
  findMetric,
  type Regression,
  type Series,
  type SeriesRun,
  type Standing,
  standingOf,
  standingsOf,
} from "../../metrics/trends/standing.ts";
import type { Evidence } from "../../model/outcome.ts";
import {
  type BaselineThreshold,
  type HistoryGate,
  runSubject,
  type SuiteEntry,
  type SuiteRun,
} from "../../model/suite-run.ts";
import { formatChange, formatMetric } from "../../report/format.ts";
import { acceptanceText, doubtText, levelText, onsetText, regressionSize } from "../../report/regression-text.ts";
import type { Attempt } from "./attempt.ts";

/**
 * Checks the metrics of the `current` suite run against `history`, which holds every suite run of the reports
 * directory.
 */
export function historyEvidence(
  current: SeriesRun,
  gate: HistoryGate,
  history: readonly SuiteRun[],
): readonly Evidence[] {
  const tracked = standingsOf(current, history, gate.accepted);
  const regressions = tracked
    .flatMap(({ run, series, regression }) => (regression === null ? [] : [{ run, series, regression }]))
    .sort((a, b) => regressionSize(b.regression) - regressionSize(a.regression))
    .map(({ run, series, regression }) => regressionEvidence(run, series, regression, current, gate));
  const thresholds = tracked.flatMap(({ run, series, baseline }) =>
    gate.thresholds
      .filter(({ plan, metric }) => plan === series.plan && metric === series.metric)
      .map((threshold) => thresholdEvidence(threshold, run, current, baseline)),
  );
  const unchecked = tracked.filter(({ isChecked }) => !isChecked);
  return [
    ...regressions,
    ...thresholds,
    ...(gate.failsOnRegression ? uncheckedWarning(unchecked, tracked.length) : []),
  ];
}

/** The baseline thresholds that one run missed. The run is then repeated, as for any other missed threshold. */
export function missedAgainstBaseline(
  { plan, target, figures }: Attempt,
  current: SeriesRun,
  gate: HistoryGate,
  history: readonly SuiteRun[],
): readonly string[] {
  return gate.thresholds.flatMap((threshold) => {
    const measured = threshold.plan === plan ? findMetric(figures, threshold.metric) : undefined;
    if (measured === undefined) return [];
    const series = { plan, target, metric: threshold.metric };
    const { baseline } = standingOf(series, current, comparableSuiteRuns(current, history), gate.accepted);
    return evaluateAgainstBaseline(threshold, measured, baseline)?.isMet === false ? [threshold.text] : [];
  });
}

function regressionEvidence(
  run: SuiteEntry,
  series: Series,
  regression: Regression,
  current: SeriesRun,
  gate: HistoryGate,
): Evidence {
  const { first, before, after } = regression;
  const size = `${formatChange(after / before)} (${levelText(regression, "before")} to ${levelText(regression, "after")})`;
  const doubt = doubtText(regression, current);
  const day = first.suiteRun.startedAt.slice(0, 10);
  const failure = doubt === "" ? "regression" : "inconclusive";
  return {
    subject: `${series.metric} of ${runSubject(run)}`,
    kind: gate.failsOnRegression ? failure : "warning",
    summary: `Regression in ${series.metric} of ${runSubject(run)}: ${size} since ${day}, ${onsetText(regression)}${doubt}`,
    details: [acceptanceText(series, first.suiteRun), `repeat: ${run.command}`],
  };
}

function thresholdEvidence(
  threshold: BaselineThreshold,
  run: SuiteEntry,
  current: SeriesRun,
  earlier: Standing["baseline"],
): Evidence {
  const { text, metric } = threshold;
  const subject = `${runSubject(run)}: ${text}`;
  const measured = findMetric(run.figures, metric);
  const repeat = `repeat: ${run.command}`;
  if (measured === undefined)
    return { subject, kind: "inconclusive", summary: `${subject}: not measured`, details: [repeat] };
  const result = evaluateAgainstBaseline(threshold, measured, earlier);
  if (result === null) {
    const summary = `${subject}: no baseline yet on this kind of host; this run starts one`;
    return { subject, kind: "inconclusive", summary };
  }
  const level = (value: number): string => formatMetric({ value, unit: measured.unit });
  const values = `${level(measured.value)} (baseline ${level(result.baseline)}, limit ${level(result.limit)})`;
  if (result.isMet) return { subject, kind: "pass", summary: `${subject}: met with ${values}` };
  const details = [acceptanceText({ plan: run.plan, target: run.target, metric }, current), repeat];
  return { subject, kind: "threshold", summary: `${subject}: missed with ${values}`, details };
}

/** Warns of metrics without a baseline. A CI job that loses its history would otherwise pass silently forever. */
function uncheckedWarning(unchecked: readonly { readonly series: Series }[], all: number): readonly Evidence[] {
  const [first] = unchecked;
  if (first === undefined) return [];
  const summary =
    `${unchecked.length} of ${all} metrics were not checked for regressions, such as ${first.series.metric} of ` +
    `${runSubject(first.series)}: not measured, or fewer than ${BASELINE_MIN} earlier values on this kind of host`;
  return [{ subject: "regressions", kind: "warning", summary }];
}
