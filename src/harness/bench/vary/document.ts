/** Shows the result of `run --vary`, and the metrics of `run --repeat`. */

import { measureOf } from "../../metrics/measures.ts";
import { type Caveat, inComparison } from "../../model/caveats.ts";
import { capitalize, formatChange, formatMetric, NO_VALUE, plural } from "../../model/format.ts";
import type { MetricUnit } from "../../model/metric.ts";
import { headlineOf, statusOf } from "../../model/outcome.ts";
import type { Qualifier } from "../../model/qualifiers.ts";
import { isInconclusive } from "../../policy/series.ts";
import { nextStepsOf } from "../../report/document/head.ts";
import {
  type Block,
  type NextStep,
  type PagedDocument,
  statusText,
  type Text,
  type TextBlock,
} from "../../report/document/result.ts";
import { CAVEAT_LEGEND, valueCaveats } from "../../report/text/caveats.ts";
import { MARK } from "../../report/text/indicative.ts";
import { seriesCaveats } from "../../report/text/limit.ts";
import { PATH_TEXTS } from "../../report/text/method.ts";
import { metricPhrase } from "../../report/text/metric-change.ts";
import { measuredText } from "../../report/text/threshold.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { type MetricChart, metricSpec } from "./chart.ts";
import { type Combination, isSuitable, THRESHOLDS_SUBJECT, type VaryResult } from "./conclude.ts";
import { type Estimate, INTERVAL_RUNS_MIN, isRelative, type MetricSummary } from "./metrics.ts";
import { variantName } from "./rounds.ts";

const TEST_NOTE =
  "A difference counts only if Welch's test confirms it. The chance of a false alarm is 5 % for all metrics together. More runs may confirm more differences.";
/** A difference that the test does not confirm is called noise up to this share. A larger one needs more runs. */
const NOISE_SHARE_MAX = 0.1;
const FEW_RUNS_NOTE = `A confidence interval needs ${INTERVAL_RUNS_MIN} runs. Fewer runs show only large differences, so raise --repeat or --budget.`;
const HEAD_METRICS_MAX = 3;
const HEAD_COMBINATIONS_MAX = 6;
/** These fill one row of a page. */
const HEAD_CHARTS_MAX = 2;
const STYLE = `figure { display: inline-block; vertical-align: top; width: min(100%, 506px); margin: 0 10px 12px 0; }
figure h3 { overflow-wrap: anywhere; } .chart svg { min-width: 0; } .facts td:first-child { width: 50%; }`;

/** The mean and the interval of each metric over the runs of one plan. */
export function repeatTable(metrics: readonly MetricSummary[]): TextBlock {
  return {
    columns: [{ title: "metric", kind: "name" }, "mean", "95 % interval", "runs", "min", "max"],
    rows: metrics.flatMap(({ name, unit, estimates }) =>
      estimates.map((one) => {
        const range = [Math.min(...one.values), Math.max(...one.values)];
        return [name, ...estimateCells(one, unit), ...range.map((value) => formatMetric({ value, unit }))];
      }),
    ),
  };
}

export function metricCaveats(metrics: readonly MetricSummary[]): readonly Caveat[] {
  return valueCaveats(metrics.map((metric) => ({ name: metric.name, qualifiers: qualifiersOf(metric) })));
}

/** Null if no mean has a mark. */
export function markLegend(metrics: readonly MetricSummary[]): string | null {
  return metrics.flatMap(qualifiersOf).length === 0 ? null : CAVEAT_LEGEND;
}

function qualifiersOf({ estimates }: MetricSummary): readonly Qualifier[] {
  return estimates.flatMap(({ qualifiers = [] }) => qualifiers);
}

/** `targets` has that of each combination, as the user would write it. */
export function varyDocument(
  plan: string,
  result: VaryResult,
  command: string,
  targets: readonly string[],
): PagedDocument {
  const { outcome, combinations } = result;
  const paths = Object.keys(combinations[0]?.settings ?? {});
  const runs = combinations.flatMap((one) => one.runs);
  const stores = [...Map.groupBy(combinations, (_, i) => targets[i] as string)].flatMap(([target, own], _, all) => {
    const tested = own.flatMap(({ runs }) => runs.flatMap(({ store }) => store ?? []));
    if (tested.length === 0) return { name: target };
    return all.length === 1 ? tested : tested.map((store) => ({ ...store, role: target }));
  });
  const caveats = [...seriesCaveats(runs.map(({ limits }) => limits)), ...metricCaveats(result.metrics)];
  const measured = result.networkPaths.map((path) => PATH_TEXTS[path]).join(" or ");
  const note = hasIntervals(result) ? (combinations.length > 1 ? TEST_NOTE : null) : FEW_RUNS_NOTE;
  return {
    name: plan,
    outcome,
    headline: headlineOf(outcome, answerText(result)),
    ...(outcome.reasons.every(({ subject }) => subject === THRESHOLDS_SUBJECT) && { proof: proofOf(result) }),
    caveats: caveats.map(inComparison),
    next: stepsAfter(result),
    command,
    json: { command, plan, ...result },
    sections: [
      {
        title: "Metrics",
        blocks: result.metrics.length === 0 ? [] : [table(result, paths), markLegend(result.metrics), note],
      },
      { title: "Thresholds", verbose: true, blocks: [{ facts: combinations.flatMap(thresholdFacts) }] },
      { title: "Charts", blocks: varyCharts(result) },
      { title: "Runs", only: ["page"], blocks: [runsTable(combinations)] },
    ],
    page: {
      provenance: { stores, about: `${plan}: ${plural(runs.length, "run")} over ${paths.join(", ")}, ${measured}` },
      proof: pageProof(result),
      style: STYLE,
    },
  };
}

/** The first combinations against the thresholds, and the extremes of the metrics that differ, or may, or of any. */
function proofOf({ combinations, metrics }: VaryResult): readonly (TextBlock | null)[] {
  const facts = combinations.flatMap(thresholdFacts);
  const shown = notableMetrics(metrics).slice(0, HEAD_METRICS_MAX);
  const hidden = facts.length - HEAD_COMBINATIONS_MAX;
  return [
    { facts: facts.slice(0, HEAD_COMBINATIONS_MAX) },
    hidden > 0 ? `The report has ${plural(hidden, "more combination")}.` : null,
    ...shown.map((metric) => extremesText(metric, combinations)),
  ];
}

function notableMetrics(metrics: readonly MetricSummary[]): readonly MetricSummary[] {
  return [metrics.filter(hasDifference), metrics.filter(needsMoreRuns)].find(({ length }) => length > 0) ?? metrics;
}

/** The charts of the metrics that have a threshold or are notable, each with its extremes as the caption. */
function pageProof(result: VaryResult): readonly Block[] {
  const { combinations, metrics } = result;
  const thresholds = combinations.flatMap(({ runs }) => runs.flatMap((run) => run.thresholds ?? []));
  const missedFirst = [...thresholds.filter(({ verdict }) => verdict === "missed"), ...thresholds];
  const limited = missedFirst.flatMap(({ figure }) => metrics.filter(({ name }) => name === figure));
  const shown = [...new Set([...limited, ...notableMetrics(metrics), ...metrics])].slice(0, HEAD_CHARTS_MAX);
  if (shown.length === 0) return [];
  const captions = shown.map((metric) => extremesText(metric, combinations) ?? "");
  const facts = combinations.flatMap(thresholdFacts);
  return [
    ...varyCharts({ ...result, metrics: shown }).map((chart, i) => ({ ...chart, caption: captions[i] as string })),
    { text: chartLegend(result), style: "soft" },
    { facts: facts.length > HEAD_COMBINATIONS_MAX ? [] : facts },
  ];
}

function chartLegend(result: VaryResult): string {
  return `A dot is a run, the tick their mean${hasIntervals(result) ? ", the bar its 95 % interval" : ""}.`;
}

function hasDifference({ estimates }: MetricSummary): boolean {
  return estimates.some(({ differsFrom }) => differsFrom.length > 0);
}

/** Whether the means are far apart, although the runs cannot confirm any difference. */
function needsMoreRuns(metric: MetricSummary): boolean {
  const means = metric.estimates.flatMap(({ mean }) => mean ?? []);
  return !hasDifference(metric) && !areClose(Math.min(...means), Math.max(...means));
}

function areClose(a: number, b: number): boolean {
  return Math.abs(a - b) <= NOISE_SHARE_MAX * Math.min(Math.abs(a), Math.abs(b));
}

/** For example "Mean put latency: 1.00 ms with members 1, and 3.00 ms with members 5 (3.00 times)." */
function extremesText(metric: MetricSummary, combinations: readonly Combination[]): string | null {
  const { estimates, unit } = metric;
  const [lowest, ...others] = combinations
    .flatMap(({ settings }, i) => {
      const value = estimates[i]?.mean ?? null;
      return value === null
        ? []
        : { index: i, value, text: `${formatMetric({ value, unit })} with ${variantName({ cell: settings })}` };
    })
    .sort((one, other) => one.value - other.value);
  const highest = others.at(-1);
  if (lowest === undefined || highest === undefined) return null;
  const change = isRelative(unit) && lowest.value > 0 ? ` (${formatChange(highest.value / lowest.value)})` : "";
  const doubt = estimates[lowest.index]?.differsFrom.includes(highest.index) ? "" : "; no confirmed difference";
  return `${capitalize(metricPhrase(metric.name))}: ${lowest.text}, and ${highest.text}${change}${doubt}.`;
}

function stepsAfter({ outcome, combinations, metrics }: VaryResult): readonly NextStep[] {
  if (outcome.reasons[0]?.kind === "threshold")
    return [{ text: "Try other values with `--vary`, or relax the thresholds if the measured values are acceptable." }];
  if (outcome.status !== "PASS") return nextStepsOf(outcome);
  if (combinations.some(isSuitable) || metrics.some(hasDifference))
    return [{ text: "Compare all metrics in the report, and put the values that you choose into the plan." }];
  const purpose = metrics.some(needsMoreRuns) ? "confirm or rule out these" : "detect smaller";
  return [{ text: `To ${purpose} differences, raise \`--repeat\` or \`--budget\`.` }];
}

function hasIntervals({ metrics }: VaryResult): boolean {
  return metrics.some(({ estimates }) => estimates.some(({ interval }) => interval !== null));
}

export function varyCharts(result: VaryResult): readonly MetricChart[] {
  const { combinations, metrics } = result;
  const names = combinations.map(({ settings }, i) => `#${i + 1}: ${Object.values(settings).join(", ")}`);
  const paths = Object.keys(combinations[0]?.settings ?? {}).join(", ");
  const thresholds = combinations.flatMap(({ runs }) => runs[0]?.thresholds ?? []);
  return metrics.map((metric) => {
    const limits = thresholds.flatMap(({ figure, limit }) => (figure === metric.name ? limit : []));
    return {
      title: qualifiersOf(metric).length === 0 ? metric.name : `${metric.name} (see the caveat)`,
      caption: `By ${paths}; ${metric.better} is better. ${chartLegend(result)} ${measureOf(metric.name)?.definition ?? ""}`,
      spec: metricSpec(metric, names, [...new Set(limits)]),
    };
  });
}

/** The headline of a pass: the combinations that meet the thresholds, or else the metrics that differ. */
function answerText({ combinations, metrics }: VaryResult): string {
  const suitable = combinations.filter(isSuitable).map(({ settings }) => variantName({ cell: settings }));
  if (suitable.length === combinations.length) return "Every combination meets the thresholds";
  if (suitable.length > 0) return `The thresholds are met by ${suitable.join("; ")}`;
  const differences = metrics.flatMap((metric) => {
    const { better, estimates } = metric;
    const name = metricPhrase(metric.name);
    if (!hasDifference(metric)) return [];
    const means = estimates.map(({ mean }) => (better === "lower" ? 1 : -1) * (mean ?? 0));
    const best = means.indexOf(Math.min(...means));
    return estimates[best]?.differsFrom.length === estimates.length - 1
      ? `${variantName({ cell: combinations[best]?.settings ?? {} })} has the best ${name}`
      : `some combinations differ in ${name}`;
  });
  const [first, ...others] = differences;
  const rest =
    others.length === 0 ? "" : `, and ${plural(others.length, "more metric differs", "more metrics differ")}`;
  if (first !== undefined) return `Beyond the noise: ${first}${rest}`;
  const isCompared = metrics.some(({ estimates }) => estimates.filter(({ interval }) => interval !== null).length > 1);
  if (!isCompared) return "All runs passed, but they are too few to compare";
  if (!metrics.some(needsMoreRuns)) return "All differences are within the noise";
  const rounds = Math.min(...combinations.map(({ runs }) => runs.length));
  return `${plural(rounds, "run")} of each combination are too few to tell whether the differences are real`;
}

/** Without intervals, it has the runs' own values, and calls no difference noise. */
function table(result: VaryResult, paths: readonly string[]): TextBlock {
  const { combinations, metrics } = result;
  const isFull = hasIntervals(result);
  const rows = metrics.flatMap((metric) =>
    metric.estimates.map((one, i) => {
      const alike = metric.estimates.flatMap(({ interval }, other) =>
        other === i || interval === null || one.differsFrom.includes(other) ? [] : `#${other + 1}`,
      );
      const [mean, ...spread] = estimateCells(one, metric.unit);
      const values = one.values.map((value) => formatMetric({ value, unit: metric.unit })).join(", ");
      const noise = alike.length > 1 && one.differsFrom.length === 0 ? "all" : alike.join(" ");
      return [
        i === 0 ? metric.name : "",
        `#${i + 1}`,
        ...Object.values(combinations[i]?.settings ?? {}).map(String),
        mean,
        ...(isFull ? spread : [values]),
        i === 0 ? "" : changeCell(metric, one),
        ...(isFull ? [one.interval === null ? NO_VALUE : noise] : []),
      ];
    }),
  );
  const rest = isFull ? ["95 % interval", "runs", "against #1", "may equal"] : ["each run", "against #1"];
  return { columns: [{ title: "metric", kind: "name" }, "#", ...paths, "mean", ...rest], rows };
}

function estimateCells(
  { mean, interval, values, qualifiers }: Estimate,
  unit: MetricUnit,
): readonly [string, string, string] {
  const format = (value: number): string => formatMetric({ value, unit });
  // Equal values do not show that the next one is the same, as "0 to 0" would claim.
  const range =
    interval === null ? NO_VALUE : new Set(values).size > 1 ? interval.map(format).join(" to ") : "all equal";
  return [
    mean === null ? NO_VALUE : `${qualifiers === undefined ? "" : MARK}${format(mean)}`,
    range,
    `${values.length}`,
  ];
}

function changeCell(
  { unit, better, estimates: [first] }: MetricSummary,
  { mean, interval, differsFrom }: Estimate,
): Text {
  if (mean === null || first?.mean == null) return NO_VALUE;
  const text =
    isRelative(unit) && mean > 0 && first.mean > 0
      ? formatChange(mean / first.mean)
      : `${mean < first.mean ? "-" : "+"}${formatMetric({ value: Math.abs(mean - first.mean), unit })}`;
  const isNoise = interval !== null && first.interval !== null && areClose(mean, first.mean);
  const doubt = isNoise ? "noise" : "too few runs";
  if (!differsFrom.includes(0)) return { text: `${text} (${doubt})`, style: "soft" };
  return mean < first.mean === (better === "lower")
    ? { text: `${text} (better)`, style: "good" }
    : { text: `${text} (worse)`, style: "bad" };
}

function thresholdFacts(combination: Combination, index: number): readonly (readonly [string, Text])[] {
  const { settings, thresholds, hasFailed, runs } = combination;
  if (thresholds === null) return [];
  const name = `#${index + 1} ${variantName({ cell: settings })}`;
  const evaluated = runs.filter((run) => run.thresholds.length > 0);
  if (isSuitable(combination)) return [[name, { text: `met in ${plural(evaluated.length, "run")}`, style: "good" }]];
  const all = evaluated.flatMap((run) => run.thresholds);
  const results = all.filter(({ verdict }) => verdict === thresholds);
  const parts = [...new Set(results.map(({ text }) => text))].map((text) => {
    const own = results.filter((result) => result.text === text);
    const undecided = all.filter((result) => result.text === text && result.verdict === "inconclusive").length;
    const rest = undecided === 0 ? "" : `, and inconclusive in ${undecided}`;
    const cause = thresholds === "missed" ? rest : `: ${measuredText(own[0] as (typeof own)[number])}`;
    return `${text} ${thresholds} in ${own.length} of ${plural(evaluated.length, "run")}${cause}`;
  });
  const otherwise = evaluated.some(isInconclusive) ? "a run was inconclusive" : "too few runs";
  const text = hasFailed && thresholds !== "missed" ? "a run failed" : parts.join("; ") || otherwise;
  return [[name, { text, style: hasFailed || thresholds === "missed" ? "bad" : "warning" }]];
}

function runsTable(combinations: readonly Combination[]): TextBlock {
  const rows = combinations.flatMap(({ settings, runs }) =>
    runs.map(({ round, run, evidence: [first] }) => [
      variantName({ cell: settings }),
      run === null ? `${round}` : { text: `${round}`, link: `${run}/${RUN_FILES.report}` },
      statusText(statusOf(first?.kind ?? "inconclusive")),
    ]),
  );
  return { columns: [{ title: "combination", kind: "name" }, "round", "checks"], rows };
}
