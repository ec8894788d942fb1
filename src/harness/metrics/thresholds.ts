/** Parses thresholds, and evaluates them on the metrics of a run. */

import { durationError, parseDurationMs } from "../../base/duration.ts";
import { getOrAdd } from "../../base/get-or-add.ts";
import { nearest } from "../../base/nearest.ts";
import { sum } from "../../base/sum.ts";
import { cpuLimitOf, reachedCpuLimit } from "../model/cores.ts";
import { formatCount, plural } from "../model/format.ts";
import { LONG_WAIT_MAX_NS } from "../model/long-wait.ts";
import {
  HEALTHY,
  isSlopeUnit,
  joinMetricName,
  type Metric,
  type MetricName,
  type MetricUnit,
  OPEN_LOOP,
  percentileOf,
  SLOPE_UNITS,
  type SlopeUnit,
  splitMetricName,
  standardName,
  WHOLE_RUN,
} from "../model/metric.ts";
import type { Plan } from "../model/plan.ts";
import { hasRule, rowOf } from "../model/qualifier-kinds.ts";
import { type DoubtKind, type Qualifier, requalified, withQualifiers } from "../model/qualifiers.ts";
import type { Samples } from "../model/samples.ts";
import { isSide, SIDES } from "../model/sides.ts";
import type { Threshold, ThresholdResult } from "../model/threshold.ts";
import { isWorkloadSubject, type WorkloadSubject } from "../model/timings.ts";
import { median } from "../stats/median.ts";
import { knownBeside, knownMetrics, type MeasuredPlan, planMetricsFor, unitOf, whyTooShort } from "./known.ts";
import { isOfApplication, measureOf } from "./measures.ts";
import { metricsOf } from "./metrics.ts";
import { samplesNeeded } from "./percentiles.ts";
import { thresholdName } from "./places.ts";
import { type Population, type Scope, type Staleness, scopesOf, sentOf } from "./scopes.ts";
import { latencyWithTimeouts } from "./timeouts.ts";

const FORM = /^(\S+?)\s*(<=|>=|<|>)\s*(\S.*)$/u;
const SHARE = /^(\d+(?:\.\d+)?)\s*%$/;
const RATE = /^(\d+(?:[_,]\d{3})*(?:\.\d+)?)\s*(?:\/\s*s)?$/;
const SIZE = /^(\d+(?:\.\d+)?)\s*(?:([kKMG])(i?))?B$/;
const PER_HOUR = /^\+?(.*\S)\s*\/\s*h(?:our)?$/;
const SLOPE_EXAMPLES = { "bytes-per-hour": "20MB/h", "count-per-hour": "10/h", "ns-per-hour": "1ms/h" } as const;
const SUGGESTIONS_MAX = 3;
const LISTED_MAX = 12;
const ONLY_IN_STALLS = { kind: "only-in-stalls" } as const;

/** The unit of each metric that a plan's run can produce, by name. */
type KnownMetrics = ReadonlyMap<string, MetricUnit>;

/** Parses a plan's thresholds. Each error carries the threshold's index in the plan's list. */
export function readThresholds(plan: MeasuredPlan & Pick<Plan, "thresholds">): {
  readonly thresholds: readonly Threshold[];
  readonly errors: readonly { readonly index: number; readonly message: string }[];
} {
  const { thresholds: texts = [] } = plan;
  if (texts.length === 0) return { thresholds: [], errors: [] };
  // Listing the metrics of every member and site would take most of the time that it takes to read a plan.
  const overall = planMetricsFor(plan, texts);
  const known = texts.every((text) => isThreshold(text, overall)) ? overall : knownMetrics(plan);
  const read = texts.map((text) => parseThreshold(text, plan.isOfTest ? withOwnInterval(text, known, plan) : known));
  // A threshold whose interval is too short stays in the list: a derived plan is not validated, and must not pass
  // without it.
  return {
    thresholds: read.filter((one) => typeof one !== "string"),
    errors: read.flatMap((threshold, index) => {
      const message = typeof threshold === "string" ? threshold : whyTooShort(threshold.figure, plan);
      return message === null ? [] : [{ index, message }];
    }),
  };
}

/** A test names its faults as it injects them, so any interval may get the metrics of the time before the first. */
function withOwnInterval(text: string, known: KnownMetrics, { phases: [phase] }: MeasuredPlan): KnownMetrics {
  const { where } = splitMetricName(FORM.exec(text.trim())?.[1] ?? "") ?? {};
  if (where === undefined) return known;
  const own = [...known].flatMap(([name, unit]) => {
    const parts = splitMetricName(name);
    return parts === null || parts.where !== phase?.name ? [] : [[joinMetricName({ ...parts, where }), unit] as const];
  });
  return new Map([...known, ...own]);
}

/** Parses a threshold such as `put.steady.p99 < 50ms`. Returns an error message if it is invalid. */
export function parseThreshold(text: string, known: KnownMetrics): Threshold | string {
  return parseWith(text, known, unknownMetricText);
}

/** Whether `parseThreshold` accepts the text. This spares the search for a similar name if it does not. */
export function isThreshold(text: string, known: KnownMetrics): boolean {
  return typeof parseWith(text, known, (metric) => metric) !== "string";
}

function parseWith(text: string, known: KnownMetrics, unknownText: typeof unknownMetricText): Threshold | string {
  const match = FORM.exec(text.trim());
  if (match === null) return `"${text}" is not a threshold; write, for example, put.steady.p99 < 50ms`;
  const [, metric, comparison, limitText] = match as unknown as readonly [string, string, string, string];
  const unit = unitOf(metric, known);
  if (unit === undefined) return unknownText(metric, known);
  if (refersToBaseline(text))
    return `${metric}: a single run has no history and so no baseline; put this threshold in a suite file`;
  const limit = limitOf(limitText, unit);
  if (typeof limit === "string") return `${metric}: ${limit}`;
  // Released plans may allow every error with a limit such as `errors < 101%`.
  if (unit === "share" && limit > 1 && !measureOf(metric)?.isErrorRate) return `${metric}: a share is at most 100%`;
  return { text: text.trim(), figure: standardName(metric), comparison: comparison as Threshold["comparison"], limit };
}

/** Whether the limit is relative to the history, as in `put.steady.p99 < baseline + 10%`. Only a suite has one. */
export function refersToBaseline(text: string): boolean {
  return /[<>]=?\s*baseline/i.test(text);
}

export function unknownMetricText(name: string, known: KnownMetrics): string {
  return `unknown metric "${name}"${hintFor(name, knownBeside(name, known))}`;
}

/** A hint for an unknown metric name. Never suggests another percentile, which would be a different threshold. */
function hintFor(name: string, known: KnownMetrics): string {
  const parts = splitMetricName(name);
  if (parts === null) return "; a name is SUBJECT.INTERVAL.MEASURE, such as put.steady.p99";
  const { measure } = parts;
  const needs = measureOf(name)?.needs;
  if (needs !== undefined && !known.keys().some((one) => one.endsWith(`.${measure}`)))
    return `; ${measure} needs ${needs}`;
  const workloadHint = workloadHintFor(parts, known);
  if (workloadHint !== null) return workloadHint;
  const placeHint = placeHintFor(parts, known);
  if (placeHint !== null) return placeHint;
  const standard = [...known.keys()];
  const prefix = joinMetricName({ ...parts, measure: "" });
  const measures = standard.filter((one) => one.startsWith(prefix)).map((one) => one.slice(prefix.length));
  if (measures.length > 0) {
    const meant = nearest(
      measure,
      measures.filter((one) => percentileOf(one) === null),
    );
    return meant === null ? `; ${prefix.slice(0, -1)} has ${measures.join(", ")}` : `; did you mean ${prefix}${meant}?`;
  }
  const all = scopesIn(known);
  const nameIn = (where: string): string => joinMetricName({ ...parts, where });
  const intervals = [...new Set(all.map(({ where }) => where))];
  const measured = intervals.filter((where) => unitOf(nameIn(where), known) !== undefined);
  const meant = measured.filter((where) => hasFaults(where, parts.where.split("+")));
  if (meant.length > 0) return `; did you mean ${meant.slice(0, SUGGESTIONS_MAX).map(nameIn).join(" or ")}?`;
  const candidates =
    percentileOf(measure) === null
      ? standard
      : standard.filter((one) => one.endsWith(".p50")).map((one) => one.replace(/p50$/, measure));
  const close = nearest(name, candidates);
  if (close !== null) return `; did you mean ${close}?`;
  if (measured.length > 0) return `; the intervals that have it are ${listText(measured)}`;
  const ofSubject = all.filter(({ what }) => what === parts.what);
  if (ofSubject.length > 0)
    return `; the intervals of ${parts.what} are ${listText(ofSubject.map(({ where }) => where))}`;
  return all.length === 0 ? "" : `; the subjects are ${listText(all.map(({ what }) => what))}`;
}

const scopesByMetrics = new WeakMap<KnownMetrics, readonly Omit<MetricName, "measure">[]>();

/** The subjects, places and intervals of the metrics, in their order. Each hint searches them, and a plan has many. */
function scopesIn(known: KnownMetrics): readonly Omit<MetricName, "measure">[] {
  return getOrAdd(scopesByMetrics, known, () => {
    const scopes: MetricName[] = [];
    let prefix = "";
    for (const name of known.keys()) {
      // The measures of a scope follow each other, and only a percentile such as p99.9 has a dot.
      if (prefix !== "" && name.startsWith(prefix) && !name.includes(".", prefix.length)) continue;
      const parts = splitMetricName(name);
      if (parts === null) continue;
      scopes.push(parts);
      prefix = name.slice(0, -parts.measure.length);
    }
    return scopes;
  });
}

/** Whether the interval has all these faults among its own. A name may be cut short, as `partition` is. */
function hasFaults(interval: string, faults: readonly string[]): boolean {
  return faults.every((fault) => interval.split("+").some((own) => own === fault || own.startsWith(`${fault}-`)));
}

export function listText(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  const more = distinct.length > LISTED_MAX ? ` and ${distinct.length - LISTED_MAX} more` : "";
  return distinct.slice(0, LISTED_MAX).join(", ") + more;
}

const SENDERS: Readonly<Record<WorkloadSubject, string>> = {
  list: "`kubernetes` with `listEvery` or `relistAfter` (the lists of a mix are `range` and `range-serializable`)",
  "list-unpaged": "`kubernetes` with `listEvery`",
  grant: "`leases`, `locks`, `campaigns`, or `kubernetes` with `update` in a mix",
  keepalive: "`leases` or `api`",
  revoke: "`leases` with `replaceEvery`",
  handover: "`locks` or `campaigns`, with clients that compete",
};

/** Null unless the subject is spelt correctly, but no workload sends it. A similar name would be another request. */
function workloadHintFor({ what }: MetricName, known: KnownMetrics): string | null {
  if (!isWorkloadSubject(what) || scopesIn(known).some((scope) => scope.what === what)) return null;
  return `; ${what} needs the workload ${SENDERS[what]}`;
}

/** Null unless the name's place is what is wrong with it. */
function placeHintFor({ place, where }: MetricName, known: KnownMetrics): string | null {
  if (place === undefined) return null;
  const names = scopesIn(known);
  const places = [...new Set(names.flatMap((name) => name.place ?? []))].sort();
  if (places.length === 0) return "; nothing is measured by member or site here";
  if (isSide(place)) {
    const ofInterval = names.filter((name) => name.where === where);
    const lacksSides = ofInterval.length > 0 && ofInterval.every((name) => name.place !== place);
    return lacksSides ? `; ${where} has no fault, and so no sides` : null;
  }
  if (places.includes(place)) return null;
  const sides = places.some(isSide) ? `; the sides of a fault are ${SIDES.join(" and ")}` : "";
  return `${sides}; the members and sites are ${places.filter((name) => !isSide(name)).join(", ")}`;
}

/** Writes a limit so that `limitOf` reads it, to three digits. */
export function limitAsWritten(limit: number, unit: MetricUnit): string {
  if (isSlopeUnit(unit)) return `${limitAsWritten(limit, SLOPE_UNITS[unit])}/h`;
  const digits = (value: number): string =>
    value.toLocaleString("en-US", { maximumSignificantDigits: 3, useGrouping: false });
  if (unit === "ns") return `${digits(limit / 1e6)}ms`;
  if (unit === "share") return `${digits(limit * 100)}%`;
  if (unit === "per-second") return `${digits(limit)}/s`;
  return `${Math.ceil(limit)}${unit === "bytes" ? "B" : ""}`;
}

function limitOf(text: string, unit: MetricUnit): number | string {
  if (isSlopeUnit(unit)) return slopeLimitOf(text, unit);
  switch (unit) {
    case "ns": {
      const ms = parseDurationMs(text);
      return ms === null ? durationError(text) : ms * 1e6;
    }
    case "share": {
      const percent = SHARE.exec(text);
      return percent === null ? `"${text}" is not a percentage; write, for example, 30%` : Number(percent[1]) / 100;
    }
    case "per-second": {
      const rate = RATE.exec(text);
      return rate === null
        ? `"${text}" is not a rate; write, for example, 1000/s`
        : Number((rate[1] as string).replaceAll(/[_,]/g, ""));
    }
    case "count":
      return /^\d+$/.test(text) ? Number(text) : `"${text}" is not a whole number`;
    case "bytes": {
      const [, amount, prefix = "", binary] = SIZE.exec(text) ?? [];
      if (amount === undefined) return `"${text}" is not a size; write, for example, 512MiB or 2GB`;
      return Number(amount) * (binary === "i" ? 1024 : 1000) ** ["", "K", "M", "G"].indexOf(prefix.toUpperCase());
    }
  }
}

function slopeLimitOf(text: string, unit: SlopeUnit): number | string {
  const [, amount] = PER_HOUR.exec(text) ?? [];
  if (amount === undefined) return `"${text}" is not a growth per hour; write, for example, ${SLOPE_EXAMPLES[unit]}`;
  // Counts may be fractional here, because even half a leaked file per hour is 84 in a week.
  if (unit === "count-per-hour" && /^\d+\.\d+$/.test(amount)) return Number(amount);
  return limitOf(amount, SLOPE_UNITS[unit]);
}

/** The percentiles that thresholds name, which a run must record (`SamplesInput.percentiles`). */
export function percentilesIn(thresholds: readonly Pick<Threshold, "figure">[]): readonly number[] {
  return thresholds.flatMap(({ figure }) => percentileOf(splitMetricName(figure)?.measure ?? "") ?? []);
}

/** Evaluates thresholds on plain values. A threshold on an absent metric is inconclusive, never a pass. */
export function evaluateThresholds(
  thresholds: readonly Threshold[],
  metrics: readonly Metric[],
): readonly ThresholdResult[] {
  const byName = new Map(metrics.map((metric) => [metric.name, metric]));
  return thresholds.map((threshold) => {
    const metric = byName.get(threshold.figure);
    if (metric === undefined) return notMeasured(threshold);
    const { value, unit, samples, interval } = metric;
    const measured = { value, unit, samples, ...(interval && { interval }) };
    if (meetsThreshold(threshold, value)) return { ...threshold, verdict: "met", ...measured };
    if (interval && (meetsThreshold(threshold, interval.low) || meetsThreshold(threshold, interval.high)))
      return { ...threshold, verdict: "inconclusive", ...measured, reason: "the interval includes the limit" };
    return { ...threshold, verdict: "missed", ...measured };
  });
}

/** Evaluates thresholds on a run. Unlike the reported latencies, latency thresholds account for timeouts and errors. */
export function evaluateRunThresholds(
  thresholds: readonly Threshold[],
  samples: Samples,
  staleness: Staleness,
): readonly ThresholdResult[] {
  if (thresholds.length === 0) return [];
  const places = (samples.total?.places ?? []).map(({ name }) => name);
  const { scopes, metrics } = underThresholdNames(places, scopesOf(samples), metricsOf(samples, staleness));
  const results = evaluateThresholds(thresholds, metrics).map((plain, i): ThresholdResult => {
    const scope = scopeOf(plain.figure, scopes);
    const absent = scope === undefined && plain.value === null ? whyNoPlace(plain.figure, places) : null;
    if (absent !== null) return { ...plain, reason: absent };
    const { isLatency, whyNoValue } = measureOf(plain.figure) ?? {};
    const population = scope?.population;
    if (isLatency && population !== undefined) {
      const result = evaluateLatency(thresholds[i] as Threshold, population);
      return isMissedOnlyInStalls(result, population) ? { ...result, qualifiers: [ONLY_IN_STALLS] } : result;
    }
    if (isMissedOnlyInThrottling(plain, population))
      return { ...plain, qualifiers: [ONLY_IN_STALLS, ...limitBehindStalls(samples)] };
    if (plain.verdict === "missed" && isBeyondTiming(plain, scope)) return { ...plain, beyondTiming: true };
    if (plain.value === null && needsMissingMetrics(plain.figure, samples)) {
      const reason = `/metrics failed on ${listText((samples.withoutMetrics ?? []).map((name) => `member ${name}`))}`;
      return { ...plain, reason, qualifiers: [{ kind: "no-metrics" }] };
    }
    const reason = plain.value === null ? scope && whyNoValue?.(scope) : undefined;
    return reason === undefined ? plain : { ...plain, reason };
  });
  return results.map((result) => withCoverage(withOverdue(withDoubt(result, scopes), scopes, samples), samples));
}

/** Says if the result owes something to the rule that a request in flight belongs to the fault that begins. */
function withOverdue(result: ThresholdResult, scopes: readonly Scope[], { stretches = [] }: Samples): ThresholdResult {
  const { figure, verdict, comparison } = result;
  const { where, population: { overdue } = {} } = scopeOf(figure, scopes) ?? {};
  const isPlain = result.reason === undefined && comparison.startsWith("<");
  if (overdue === undefined || !isPlain || !stretches.some(({ name }) => name === where)) return result;
  const { isErrorRate, isLatency } = measureOf(figure) ?? {};
  const { inheritedErrors, passedOn, longestWaitNs } = overdue;
  if (verdict === "missed" && isErrorRate && inheritedErrors > 0)
    return { ...result, reason: `that includes ${plural(inheritedErrors, "failed request")} sent before ${where}` };
  const isTelling = isLatency ? !meetsThreshold(result, longestWaitNs) : isErrorRate;
  if (verdict !== "met" || !isTelling || passedOn === 0 || longestWaitNs < LONG_WAIT_MAX_NS) return result;
  return {
    ...result,
    reason: `that leaves out ${plural(passedOn, "request")} still waiting when the next fault began`,
  };
}

/** A run's scopes and metrics, with each of its `places` named as a threshold names it. */
function underThresholdNames(
  places: readonly string[],
  scopes: readonly Scope[],
  metrics: readonly Metric[],
): { readonly scopes: readonly Scope[]; readonly metrics: readonly Metric[] } {
  const dotted = places.filter((place) => thresholdName(place, places) !== place);
  return {
    scopes: scopes.map((scope) => {
      const place = dotted.find((one) => one === scope.place);
      return place === undefined ? scope : { ...scope, place: thresholdName(place, places) };
    }),
    metrics: metrics.map((metric) => {
      const place = dotted.find((one) => metric.name.includes(`@${one}.`));
      if (place === undefined) return metric;
      return { ...metric, name: metric.name.replace(`@${place}.`, () => `@${thresholdName(place, places)}.`) };
    }),
  };
}

/** Null unless the metric names a member or site that is not among `places`. */
export function whyNoPlace(metric: string, places: readonly string[]): string | null {
  const { place } = splitMetricName(metric) ?? {};
  const names = places.map((one) => thresholdName(one, places)).sort();
  if (place === undefined || isSide(place) || names.length === 0 || names.includes(place)) return null;
  return `the load goes to ${listText(names)}, not to ${place}`;
}

/** The scope of a metric; undefined if the run did not observe its subject in its interval. */
function scopeOf(metric: string, scopes: readonly Scope[]): Scope | undefined {
  const { what, place, where } = splitMetricName(metric) ?? {};
  // An application may have the name of another subject.
  const isApplication = isOfApplication(metric);
  return scopes
    .filter(({ subject }) => (subject === "application") === isApplication)
    .find((scope) => scope.what === what && scope.place === place && scope.where === where);
}

/** Leaves the result undecided if its measure finds a doubt that voids such a result. */
function withDoubt(result: ThresholdResult, scopes: readonly Scope[]): ThresholdResult {
  const { figure, verdict, comparison } = result;
  const scope = scopeOf(figure, scopes);
  if (scope === undefined) return result;
  const { measure = "" } = splitMetricName(figure) ?? {};
  const isUpperPass = verdict === "met" && comparison.startsWith("<");
  const isVoided = { all: true, "all-but-miss": verdict !== "missed", "upper-pass": isUpperPass };
  for (const [kind, reasonIn] of Object.entries(measureOf(figure)?.qualifiers ?? {})) {
    const doubt = { kind: kind as DoubtKind };
    const { voids } = rowOf(doubt);
    const reason = reasonIn(scope, { measure, isMetBy: (value) => meetsThreshold(result, value) });
    if (reason !== null && voids && isVoided[voids])
      return withQualifiers({ ...result, verdict: "inconclusive", reason }, [doubt]);
  }
  return result;
}

/** Whether the metric is read from the members' /metrics, which some of them did not serve. */
function needsMissingMetrics(name: string, { withoutMetrics, total }: Samples): boolean {
  if (withoutMetrics === undefined || splitMetricName(name)?.what === "harness") return false;
  const scraped = measureOf(name)?.scraped;
  return scraped === "always" || (scraped === "without-os" && total?.memory === undefined);
}

/** A stall only adds latency, so it explains no miss of a lower limit. */
function isMissedOnlyInStalls(result: ThresholdResult, { latency: { outsideStalls } }: Population): boolean {
  if (result.verdict !== "missed" || result.comparison.startsWith(">") || outsideStalls === undefined) return false;
  const { measure = "" } = splitMetricName(result.figure) ?? {};
  const latencyNs = outsideStalls.latenciesNs[measure];
  return latencyNs === undefined || meetsThreshold(result, latencyNs ?? Number.POSITIVE_INFINITY);
}

/** Empty if others took the CPU before the run reached a limit, so that a higher one would not help. */
function limitBehindStalls({ starvation = [], cpuSaturation = [], environment }: Samples): readonly Qualifier[] {
  const isThrottled = starvation.some(({ cause }) => cause === "throttling");
  const isAtLimit = cpuSaturation.length > 0 && cpuLimitOf(environment) !== null;
  return isThrottled || isAtLimit ? [reachedCpuLimit(environment)] : [];
}

/** Throttling only lowers a throughput, so it explains no miss of an upper limit. */
function isMissedOnlyInThrottling(result: ThresholdResult, population: Population | undefined): boolean {
  if (result.verdict !== "missed" || measureOf(result.figure)?.aggregation !== "rate") return false;
  const estimate = population?.unthrottledPerSecond;
  if (result.comparison.startsWith("<") || estimate === undefined) return false;
  return meetsThreshold(result, estimate ?? Number.POSITIVE_INFINITY);
}

/** Says if the threshold's interval has less time than its name suggests. */
function withCoverage(result: ThresholdResult, { stretches = [], healthy, openLoop, total }: Samples): ThresholdResult {
  const { figure, samples } = result;
  const parts = splitMetricName(figure);
  const own = stretches.find(({ name }) => name === parts?.where);
  if (parts?.where === HEALTHY && own === undefined && healthy === undefined)
    return { ...result, reason: "no open-loop time was measured outside faults and their recovery" };
  const named = parts?.where === OPEN_LOOP ? (openLoop ?? own) : own;
  const interval = parts?.where === WHOLE_RUN ? total : named;
  if (isSide(parts?.place) && samples === 0 && interval !== undefined && interval.sides === undefined)
    return { ...result, reason: "there were no sides, because the faults hit all members or none" };
  const ofPhase = stretches.filter(({ phase }) => phase === own?.phase);
  if (parts === null || own === undefined || own !== ofPhase[0] || own.faults.length > 0 || ofPhase.length === 1)
    return result;
  const hasClosedLoop = stretches.some(({ loop }) => loop === "closed");
  const widest = own.loop === "open" && openLoop !== undefined && hasClosedLoop ? OPEN_LOOP : WHOLE_RUN;
  const instead = joinMetricName({
    ...parts,
    where: own.loop === "open" && (healthy?.durationNs ?? 0) > own.durationNs ? HEALTHY : widest,
  });
  const phaseNs = sum(ofPhase.map(({ durationNs }) => durationNs));
  return withQualifiers(result, [{ kind: "before-faults", coveredNs: own.durationNs, phaseNs, instead }]);
}

/** Evaluates a threshold on the median or the worst of the runs that decided it, as its measure says. */
export function evaluateOverRuns(threshold: Threshold, runs: readonly ThresholdResult[]): ThresholdResult {
  const isExcuse = (qualifier: Qualifier): boolean => rowOf(qualifier).overRuns === "excuses";
  const result = combineRuns(threshold, runs);
  const unexcused = runs.filter(({ qualifiers }) => !qualifiers?.some(isExcuse));
  const isExcused = result.verdict === "missed" && combineRuns(threshold, unexcused).verdict !== "missed";
  const excuses = isExcused ? runs.flatMap(({ qualifiers = [] }) => qualifiers.filter(isExcuse)) : [];
  // Each run measures a hidden CPU limit anew, so only the first excuse of each kind is kept.
  const firsts = excuses.filter((one) => one === excuses.find(({ kind }) => kind === one.kind));
  return requalified(result, [...firsts, ...(result.qualifiers ?? []).filter((one) => !isExcuse(one))]);
}

function combineRuns(threshold: Threshold, runs: readonly ThresholdResult[]): ThresholdResult {
  const decided = runs.filter(({ verdict }) => verdict !== "inconclusive");
  const [first] = decided;
  if (first === undefined) return runs[0] ?? notMeasured(threshold);
  // A decided result has no value if the percentile fell on a request that timed out.
  const values = decided.map(({ value }) => value ?? Number.POSITIVE_INFINITY);
  const { overRuns, better } = measureOf(threshold.figure) ?? {};
  const worst = better === "higher" ? Math.min(...values) : Math.max(...values);
  const value = overRuns === "worst" ? worst : median(values);
  if (!Number.isFinite(value)) return decided[values.indexOf(value)] as ThresholdResult;
  const verdict = meetsThreshold(threshold, value) ? "met" : "missed";
  const blocking = runs.find((run) => hasRule(run, "overRuns", "blocks"));
  if (verdict === "met" && overRuns === "worst" && blocking !== undefined) return blocking;
  return { ...threshold, verdict, value, unit: first.unit, samples: values.length };
}

function notMeasured(threshold: Threshold): ThresholdResult {
  return { ...threshold, verdict: "inconclusive", value: null, unit: null, samples: 0 };
}

/** Whether a missed threshold is also missed without everything that depends on the host's speed. */
function isBeyondTiming(result: ThresholdResult, scope: Scope | undefined): boolean {
  const { isTimed, readUntimed } = measureOf(result.figure) ?? {};
  if (!isTimed) return true;
  const untimed = scope && readUntimed?.(scope);
  return untimed !== undefined && !meetsThreshold(result, untimed);
}

/**
 * A timeout ranks above every success and is slower than any limit. Other errors have no latency and are left out, but
 * if most requests failed, the few successes cannot make the threshold pass.
 */
function evaluateLatency(threshold: Threshold, population: Population): ThresholdResult {
  const { measure = "" } = splitMetricName(threshold.figure) ?? {};
  const { ok, timeouts = 0 } = population;
  const samples = ok + timeouts;
  const sent = sentOf(population);
  const needed = samplesNeeded(measure);
  const result = { ...threshold, verdict: "inconclusive", value: null, unit: "ns", samples } as const;
  const share = (part: number, whole: number): string => `${formatCount(part)} of ${formatCount(whole)}`;
  const mostFailed = samples < sent / 2 ? `${share(sent - samples, sent)} requests failed` : null;
  if (samples < needed) return { ...result, reason: mostFailed ?? `too few samples (${share(samples, needed)})` };
  const value = latencyWithTimeouts(measure, population, Number.POSITIVE_INFINITY);
  if (value === Number.POSITIVE_INFINITY) {
    const verdict = meetsThreshold(threshold, value) ? "met" : "missed";
    return { ...result, verdict, reason: `${share(timeouts, sent)} requests timed out` };
  }
  if (value === undefined) return result;
  if (!meetsThreshold(threshold, value)) return { ...result, verdict: "missed", value };
  return mostFailed === null ? { ...result, verdict: "met", value } : { ...result, value, reason: mostFailed };
}

/** Whether `value` meets the threshold. */
export function meetsThreshold({ comparison, limit }: Pick<Threshold, "comparison" | "limit">, value: number): boolean {
  switch (comparison) {
    case "<":
      return value < limit;
    case "<=":
      return value <= limit;
    case ">":
      return value > limit;
    case ">=":
      return value >= limit;
  }
}
