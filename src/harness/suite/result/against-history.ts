/** Evidence from a suite's history: confirmed regressions, and thresholds that refer to the baseline. */

import { measureOf } from "../../metrics/measures.ts";
import { BASELINE_MIN } from "../../metrics/trends/baseline.ts";
import { type RatioRegression, ratioRegressionsOf } from "../../metrics/trends/paired-trends.ts";
import {
  abandonedRegressionsOf,
  evaluateAgainstBaseline,
  type MetricSeries,
  type Regression,
  type SeriesRun,
  type SeriesStanding,
  seriesSubject,
  standingsOf,
} from "../../metrics/trends/standing.ts";
import { formatChange, formatMetric, plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { REMARK } from "../../model/qualifiers.ts";
import {
  type BaselineThreshold,
  baselineSubject,
  type HistoryGate,
  runSubject,
  type SuiteEntry,
  type SuiteRun,
} from "../../model/suite-run.ts";
import { waive } from "../../policy/waivers.ts";
import { methodChangeText } from "../../report/text/method.ts";
import { pointText } from "../../report/text/open-limit.ts";
import {
  acceptanceText,
  dateOf,
  doubtText,
  hasMeasured,
  inheritanceText,
  levelStartOf,
  levelText,
  MARKED_BASELINE_TEXT,
  markedText,
  onsetText,
  planChangeText,
  regressionHeadline,
  regressionSize,
  SUSPECTED_SUBJECT,
  UNCHECKED_SUBJECT,
} from "../../report/text/regression.ts";
import type { Attempt } from "../attempt.ts";
import { leftOutLimitWarning, openLimitEvidence } from "./open-limit-evidence.ts";
import { isWideMiss } from "./wide-misses.ts";

/** The advice covers both causes, because the history does not record whether a run could read /metrics. */
const SCRAPED_ADVICE =
  "See the run's report. If it could not read the members' `/metrics`, as on k3s and RKE2, remove the threshold. Otherwise, lengthen the run.";

/** How many further metrics a warning lists. A comparison of costs has hundreds of ratios. */
const OTHER_METRICS_MAX = 20;

/** Begins the subject of each note on a change of series. */
const SERIES_OF = "series of";

/**
 * Checks the metrics of the `current` suite run against `history`, which holds every suite run of the reports
 * directory.
 */
export function historyEvidence(
  current: SeriesRun & Pick<SuiteRun, "only">,
  gate: HistoryGate,
  history: readonly SuiteRun[],
): readonly Evidence[] {
  const tracked = standingsOf(current, history, gate.accepted);
  const regressions = tracked
    .flatMap(({ run, series, regression }) => (regression === null ? [] : [{ run, series, regression }]))
    .sort((a, b) => regressionSize(b.regression) - regressionSize(a.regression))
    .map(({ run, series, regression }) => regressionEvidence(run, series, regression, gate));
  const thresholds = tracked.flatMap((standing) =>
    gate.thresholds
      .filter(({ plan, metric }) => plan === standing.series.plan && metric === standing.series.metric)
      .map((threshold) => thresholdEvidence(threshold, standing, current)),
  );
  const unchecked = tracked.filter(({ isChecked }) => !isChecked);
  return [
    ...openLimitEvidence(current, gate, history),
    ...regressions,
    ...thresholds,
    ...leftOutLimitWarning(current, history),
    ...(current.only === undefined ? abandonedWarning(abandonedRegressionsOf(current, history, gate.accepted)) : []),
    ...ratioWarning(ratioRegressionsOf(current, history, gate.accepted)),
    ...suspicionWarning(tracked),
    ...renameRemarks(tracked),
    ...targetChangeWarnings(tracked),
    ...planChangeWarnings(tracked),
    ...methodChangeWarnings(tracked),
    ...(gate.failsOnRegression ? uncheckedWarning(unchecked, tracked.length) : []),
  ];
}

/** The baseline thresholds that one run of `current` missed. It is then repeated, as for any other missed threshold. */
export function missedAgainstBaseline(
  { plan, target, figures }: Attempt,
  current: SeriesRun,
  gate: HistoryGate,
  history: readonly SuiteRun[],
): readonly { readonly text: string; readonly isWide: boolean }[] {
  const thresholds = gate.thresholds.filter((one) => one.plan === plan);
  if (thresholds.length === 0) return [];
  const unmeasured = thresholds.map(({ metric }) => metric);
  // The other entries stay, without their metrics, because they tell which name and target this one has replaced.
  const runs = current.runs.map((run) =>
    run.plan === plan && run.target === target
      ? { ...run, figures, unmeasured }
      : { ...run, figures: [], unmeasured: [] },
  );
  const standings = standingsOf({ ...current, runs }, history, gate.accepted);
  return thresholds.flatMap((threshold) => {
    const measured = figures.find(({ name }) => name === threshold.metric);
    const baseline = standings.find(({ series }) => series.metric === threshold.metric)?.baseline ?? [];
    const result = measured === undefined ? null : evaluateAgainstBaseline(threshold, measured, baseline);
    if (measured === undefined || result?.status !== "FAIL") return [];
    const { text, metric: figure, comparison } = threshold;
    const hasStalled = measured.qualifiers?.some(({ kind }) => kind === "host-stall") === true;
    return [{ text, isWide: !hasStalled && isWideMiss({ figure, comparison, limit: result.limit }, measured.value) }];
  });
}

/** The sentences that say which plans and targets continue the series of others. */
export function continuationsIn(notes: readonly Evidence[]): readonly string[] {
  return notes.filter(({ replacedTargets }) => replacedTargets !== undefined).map(({ summary }) => summary);
}

/** The targets that those sentences name as replaced. */
export function replacedTargetsIn(notes: readonly Evidence[]): readonly string[] {
  return notes.flatMap(({ replacedTargets = [] }) => replacedTargets);
}

/** One warning for all regressions that end with their entries. An entry may be removed, so it fails nothing. */
function abandonedWarning(abandoned: readonly SeriesStanding[]): readonly Evidence[] {
  const [first, ...others] = abandoned.map(({ series }) => series);
  if (first === undefined) return [];
  const more = others.length === 0 ? "" : ` (and ${plural(others.length, "other metric")})`;
  const summary = `${first.plan} is no longer in the suite, so the unresolved regression in ${seriesSubject(first)}${more} is no longer checked`;
  const details = [
    "to keep tracking a regression when you rename an entry, rename only one entry of its plan at a time, and do not edit the plan in the same suite run",
    ...others.slice(0, OTHER_METRICS_MAX).map(seriesSubject),
  ];
  return [{ subject: "removed entries", kind: "warning", summary, details }];
}

/** One remark for each entry that has a new name. */
function renameRemarks(tracked: readonly SeriesStanding[]): readonly Evidence[] {
  const renamed = new Map(tracked.flatMap(({ run, renamedFrom }) => (renamedFrom ? [[run.plan, renamedFrom]] : [])));
  return [...renamed].map(([plan, before]) => ({
    subject: `${SERIES_OF} ${plan}`,
    kind: "warning",
    summary: `${plan} continues the series of ${before}, which had the same plan`,
    ...REMARK,
    replacedTargets: [],
  }));
}

/** One warning for all regressions in paired ratios. Only its limit can fail a paired metric. */
function ratioWarning([largest, ...others]: readonly RatioRegression[]): readonly Evidence[] {
  if (largest === undefined) return [];
  const describe = ({ trend, before, after, last, first }: RatioRegression): string =>
    `${seriesSubject(trend)} went from ${formatChange(before)} to ${formatChange(after)} against the previous build, between ${pointText(last)} and ${pointText(first)}`;
  const more = others.length === 0 ? "" : `; ${plural(others.length, "other metric")} got worse too`;
  const summary = `Worse than before, although its limit has not failed: ${describe(largest)}${more}`;
  const { plan, target } = largest.trend;
  const details = [
    acceptanceText({ plan, target }, largest.first.suiteRun),
    ...others.slice(0, OTHER_METRICS_MAX).map(describe),
  ];
  return [{ subject: "paired changes", kind: "warning", summary, details }];
}

/** One warning for all far values and probable steps, because a noisy host moves many metrics. */
function suspicionWarning(tracked: readonly SeriesStanding[]): readonly Evidence[] {
  const [largest, ...others] = tracked
    .flatMap(({ series, suspicion }) => (suspicion === null ? [] : [{ series, ...suspicion }]))
    .sort((a, b) => regressionSize(b) - regressionSize(a));
  if (largest === undefined) return [];
  const describe = (one: typeof largest): string => {
    const levels = `${levelText(one, "before")} to ${levelText(one, "after")}`;
    const since = one.kind === "step" ? ` since ${dateOf(one.first.suiteRun)}` : "";
    return `${seriesSubject(one.series)}: ${levels} (${formatChange(one.after / one.before)})${since}`;
  };
  const finding = largest.kind === "far" ? "Far from its baseline" : "A probable step";
  const more = others.length === 0 ? "" : `, and ${plural(others.length, "other metric")}`;
  const summary = `${finding}, but not confirmed as a regression yet: ${describe(largest)}${more}`;
  // Say how to accept a step change, because it may never be confirmed, and would then warn forever.
  const acceptance = largest.kind === "step" ? [acceptanceText(largest.series, largest.first.suiteRun)] : [];
  const details = [
    ...acceptance,
    ...others.map(describe),
    ...markRemark([largest, ...others].some((one) => one.isBeforeMarked)),
  ];
  const entries = new Map([largest, ...others].map(({ series }) => [runSubject(series), series]));
  const suspected = [...entries.values()].map(({ plan, target }) => ({ plan, target }));
  return [{ subject: SUSPECTED_SUBJECT, kind: "warning", summary, suspected, ...(details.length > 0 && { details }) }];
}

/**
 * One warning for each path or checkout that has taken the place of others. A continued series is only a remark,
 * because a job that builds into a new folder has one every night.
 */
function targetChangeWarnings(tracked: readonly SeriesStanding[]): readonly Evidence[] {
  const warnings = new Map<string, Evidence>();
  for (const { run, targetChange } of tracked) {
    if (targetChange === null) continue;
    const gone = targetChange.gone.join(" or ");
    const summary = targetChange.isContinued
      ? `${run.target} continues the series of ${gone}, which it replaced`
      : `${run.target} starts a new series, because it is unclear which target replaced ${gone}; to track several builds, give each a path or branch that stays the same`;
    const warning: Evidence = { subject: `${SERIES_OF} ${run.target}`, kind: "warning", summary };
    warnings.set(
      summary,
      targetChange.isContinued ? { ...warning, ...REMARK, replacedTargets: targetChange.gone } : warning,
    );
  }
  return [...warnings.values()];
}

/** One warning for each plan that was edited since its metrics were last measured. */
function planChangeWarnings(tracked: readonly SeriesStanding[]): readonly Evidence[] {
  const changes = new Map(tracked.flatMap(({ run, planChange }) => (planChange ? [[run.plan, planChange]] : [])));
  return [...changes].map(([plan, { keys, after, revertsTo }]) => {
    const effect = revertsTo === null ? "start a new series" : `continue the series that ended on ${dateOf(revertsTo)}`;
    const summary = `${plan}: ${planChangeText(keys)} after ${dateOf(after)}, so its metrics ${effect}`;
    return { subject: `${SERIES_OF} ${plan}`, kind: "warning", summary };
  });
}

/** One warning for each reason, because an upgrade changes the method of many metrics at once. */
function methodChangeWarnings(tracked: readonly SeriesStanding[]): readonly Evidence[] {
  const changes = tracked.flatMap(({ series: { plan, metric }, methodChange, planChange }) => {
    if (methodChange === null || planChange?.revertsTo === null) return [];
    const { before, after, isRevert } = methodChange;
    const effect = isRevert ? "continues its earlier series" : "starts a new series";
    return { name: `${metric} of ${plan}`, reason: methodChangeText(metric, before, after), effect };
  });
  return [...Map.groupBy(changes, ({ reason, effect }) => `${reason} ${effect}`).values()].map((same) => {
    const { name, reason, effect } = same[0] as (typeof changes)[number];
    const names = [...new Set(same.map((change) => change.name))];
    const warning = { subject: `${SERIES_OF} ${name}`, kind: "warning" } as const;
    if (names.length === 1) return { ...warning, summary: `${name}: ${reason}, so it ${effect}` };
    const summary = `${name} and ${plural(names.length - 1, "other metric")}: ${reason}, so each ${effect}`;
    return { ...warning, summary, details: names };
  });
}

function markRemark(isMarked: boolean): readonly string[] {
  return isMarked ? [MARKED_BASELINE_TEXT] : [];
}

function regressionEvidence(
  run: SuiteEntry,
  series: MetricSeries,
  regression: Regression,
  gate: HistoryGate,
): Evidence {
  const doubt = doubtText(regression);
  const onset = `since ${dateOf(regression.first.suiteRun)}, ${onsetText(regression)}`;
  const measured = hasMeasured(run, series.metric) ? run : regression.latest.run;
  const evidence: Evidence = {
    subject: seriesSubject(series),
    kind: "regression",
    entry: { plan: series.plan, target: series.target },
    summary: `${regressionHeadline(run, series.metric, regression)} ${onset}${inheritanceText(regression)}${doubt}`,
    details: [
      acceptanceText({ ...series, target: measured.target }, levelStartOf(regression)),
      ...markRemark(regression.isBeforeMarked || regression.ownBaseline?.isMarked === true),
      `repeat: ${measured.command}`,
    ],
  };
  if (!gate.failsOnRegression) return waive("ungated-metric", evidence);
  return doubt === "" ? evidence : waive("changed-conditions", evidence);
}

function thresholdEvidence(
  threshold: BaselineThreshold,
  { run, baseline: earlier, planChange, methodChange }: SeriesStanding,
  current: SeriesRun,
): Evidence {
  const { metric } = threshold;
  const subject = baselineSubject(run, threshold);
  const measured = run.figures.find(({ name }) => name === metric);
  const repeat = `repeat: ${run.command}`;
  const stalled = run.stalledFigures?.find(({ name }) => name === metric);
  if (stalled !== undefined) {
    const summary = `${subject}: undecided, because the host stalled while ${formatMetric(stalled)} was measured`;
    return { subject, kind: "inconclusive", cause: "host-stall", summary, details: [repeat] };
  }
  if (measured === undefined)
    return {
      subject,
      kind: "inconclusive",
      cause: "too-few-samples",
      summary: `${subject}: not measured`,
      ...(measureOf(metric)?.scraped !== undefined && { advice: SCRAPED_ADVICE }),
      details: [repeat],
    };
  const result = evaluateAgainstBaseline(threshold, measured, earlier);
  if (result === null) {
    const withSamePlan =
      methodChange === null
        ? " on this kind of host"
        : `, because ${methodChangeText(metric, methodChange.before, methodChange.after)}`;
    const why = planChange === null ? withSamePlan : `, because ${planChangeText(planChange.keys)}`;
    const summary = `${subject}: no baseline yet${why}; this run starts one`;
    return { subject, kind: "inconclusive", cause: "not-comparable", summary };
  }
  const level = (value: number): string => formatMetric({ value, unit: measured.unit });
  const values = `${level(measured.value)} (baseline ${markedText(result.baseline, measured)}, limit ${level(result.limit)})`;
  // Explain why this baseline differs from that in the table of metrics, which includes the values that missed.
  const remarks = [
    ...(result.misses === 0
      ? []
      : [`this baseline leaves out ${plural(result.misses, "earlier value")} that missed the threshold`]),
    ...markRemark(result.baseline.isMarked),
  ];
  if (result.status === "PASS")
    return {
      subject,
      kind: "pass",
      summary: `${subject}: met with ${values}`,
      ...(remarks.length > 0 && { details: remarks }),
    };
  const entry = { plan: run.plan, target: run.target };
  const details = [acceptanceText({ ...entry, metric }, current), ...remarks, repeat];
  return { subject, kind: "threshold", entry, summary: `${subject}: missed with ${values}`, details };
}

/** Warns of metrics without a baseline. A CI job that loses its history would otherwise pass silently forever. */
function uncheckedWarning(unchecked: readonly { readonly series: MetricSeries }[], all: number): readonly Evidence[] {
  const [first] = unchecked;
  if (first === undefined) return [];
  const summary =
    `${unchecked.length} of ${all} metrics were not checked for regressions, such as ${seriesSubject(first.series)}: ` +
    `not measured, or fewer than ${BASELINE_MIN} earlier values of this plan on this kind of host`;
  return [{ subject: UNCHECKED_SUBJECT, kind: "warning", summary }];
}
