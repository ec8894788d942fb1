/** Evidence from a suite's history: confirmed regressions, and thresholds that refer to the baseline. */
import { BASELINE_MIN } from "../../metrics/trends/baseline.ts";
import {
  comparableSuiteRuns,
  evaluateAgainstBaseline,
  findMetric,
  inheritedRegression,
  type Regression,
  type Series,
  type SeriesPoint,
  type SeriesRun,
  type Standing,
  standingOf,
  suiteRunsByHost,
} from "../../metrics/trends/standing.ts";
import { FLOORS, hostKind } from "../../metrics/trends/trends.ts";
import type { Evidence } from "../../model/outcome.ts";
import {
  type BaselineThreshold,
  type HistoryGate,
  runSubject,
  type SuiteEntry,
  type SuiteRun,
  testedBuild,
} from "../../model/suite-run.ts";
import { formatChange, formatMetric } from "../../report/format.ts";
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
  const [earlier, hosts] = [comparableSuiteRuns(current, history), suiteRunsByHost(current, history)];
  const tracked = current.runs
    // Skip the plans in the `search` list: each of their runs has different faults, so its metrics cannot be compared
    // over time.
    .filter(({ part }) => part !== "search")
    .flatMap((run) =>
      [...run.figures.map(({ name }) => name), ...(run.unmeasured ?? [])].map((metric) => {
        const series = { plan: run.plan, target: run.target, metric };
        const { baseline, regression } = standingOf(series, current, earlier, gate.accepted);
        return {
          run,
          series,
          baseline,
          regression: regression ?? inheritedRegression(series, current, hosts, gate.accepted),
        };
      }),
    );
  const regressions = tracked
    .flatMap(({ run, series, regression }) => (regression === null ? [] : [{ run, series, regression }]))
    .sort((a, b) => sizeOf(b.regression) - sizeOf(a.regression))
    .map(({ run, series, regression }) => regressionEvidence(run, series, regression, current, gate));
  const thresholds = tracked.flatMap(({ run, series, baseline }) =>
    gate.thresholds
      .filter(({ plan, metric }) => plan === series.plan && metric === series.metric)
      .map((threshold) => thresholdEvidence(threshold, run, current, baseline)),
  );
  const unchecked = tracked.filter(
    ({ run, series, baseline, regression }) =>
      regression === null && (baseline.length < BASELINE_MIN || run.unmeasured?.includes(series.metric)),
  );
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

function sizeOf({ before, after }: Regression): number {
  return Math.abs(Math.log(after / before));
}

function regressionEvidence(
  run: SuiteEntry,
  series: Series,
  regression: Regression,
  current: SeriesRun,
  gate: HistoryGate,
): Evidence {
  const { last, first, before, after } = regression;
  const { unit } = first.measured;
  // Tiny values, such as no errors at all, were raised to the unit's floor, so show them as "at most". The margin
  // covers the logarithm's rounding.
  const level = (value: number): string =>
    `${value < FLOORS[unit] * 1.001 ? "at most " : ""}${formatMetric({ value, unit })}`;
  const size = `${formatChange(after / before)} (${level(before)} to ${level(after)})`;
  const [from, to] = [buildOf(last), buildOf(first)];
  const builds = from === to ? `on the same build, ${to}` : `between ${from} and ${to}`;
  const doubt = doubtText(regression, current);
  const [nodeBefore, nodeAfter] = [last.suiteRun.machine.node, first.suiteRun.machine.node];
  const node = nodeBefore === nodeAfter ? "" : `; Node changed too, from ${nodeBefore} to ${nodeAfter}`;
  const day = first.suiteRun.startedAt.slice(0, 10);
  const failure = doubt === "" ? "regression" : "inconclusive";
  return {
    subject: `${series.metric} of ${runSubject(run)}`,
    kind: gate.failsOnRegression ? failure : "warning",
    summary: `Regression in ${series.metric} of ${runSubject(run)}: ${size} since ${day}, ${builds}${node}${doubt}`,
    details: [acceptanceText(series, first.suiteRun), `repeat: ${run.command}`],
  };
}

/** Why it is uncertain that the build under test has this regression. Returns "" if it is certain. */
function doubtText({ first, host }: Regression, current: SeriesRun): string {
  const foundOn = hostKind(first.suiteRun.machine);
  if (foundOn !== hostKind(current.machine))
    return `; it is open on another kind of host (${foundOn}), and this host has no baseline from before the regression`;
  return host?.isCause === true ? `; the host's ${host.probe} probe changed too, ${formatChange(host.ratio)}` : "";
}

function buildOf({ run, suiteRun }: SeriesPoint): string {
  return testedBuild(run, suiteRun) ?? "an unknown build";
}

/** The hint with the `accepted` entry that starts a new baseline at the given suite run. */
function acceptanceText({ plan, target, metric }: Series, { startedAt }: SeriesRun): string {
  const fields = Object.entries({ plan, target, metric, since: startedAt.replace(/\.\d+Z$/, "Z") });
  const yaml = (text: string): string => (/^\w[\w./@=:-]*\w$/.test(text) ? text : JSON.stringify(text));
  return `to accept it, add to \`accepted\`: { ${fields.map(([key, value]) => `${key}: ${yaml(value)}`).join(", ")} }`;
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
