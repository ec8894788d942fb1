/** Adds a run's thresholds to the verdict of its checks. */

import { amendVerdict } from "../../checks/verdict.ts";
import { hasHealthyInterval } from "../../metrics/healthy.ts";
import type { Interval } from "../../metrics/intervals.ts";
import { measureOf } from "../../metrics/measures.ts";
import { hasOpenLoopInterval } from "../../metrics/open-loop.ts";
import { cpuLimitText } from "../../model/cores.ts";
import { CUT_SHORT_ADVICE, NO_METRICS_ADVICE, OUTAGE_ADVICE } from "../../model/doubts.ts";
import type { RunEvent } from "../../model/events.ts";
import { HEALTHY, type Metric, OPEN_LOOP, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import { about, classified, type Evidence, type WaiverName, withSuffix } from "../../model/outcome.ts";
import { type OutsideKill, outsideKillText } from "../../model/outside-kills.ts";
import type { Plan } from "../../model/plan.ts";
import { qualifiersField, type ValueQualifier } from "../../model/qualifiers.ts";
import { type ExceededLimit, limitText } from "../../model/request-limits.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Verdict } from "../../model/verdict.ts";
import { waive } from "../../policy/waivers.ts";
import { measuredText, qualifiersOf } from "../../report/text/threshold.ts";

const STALLED = "the host stalled";
const UNSEEN_CALLS_ADVICE =
  "Name an interval in which every instance was connected to its members. To fail a run in which calls go missing, set a lower limit on `call-rate`.";
const HIDDEN_CALLS_ADVICE =
  "Make every instance use gRPC, or JSON over HTTP/1.1, at the endpoints that it is given. Otherwise, remove this threshold.";
const SPARSE_ADVICE = "Send such requests more often, with a higher `--rate` or more of the `mix`, or raise the limit.";
const KINDS = { met: "pass", missed: "threshold", inconclusive: "inconclusive" } as const;

/**
 * Returns the verdict with the threshold results added and its outcome updated. A result that `isStalled` attributes to
 * the host is inconclusive. `metrics` supply the caveats of the measured values. `isSlowed` says that the build has the
 * race detector. A miss stands despite `kills`, but names them. One for which `limitOf` finds a limit is inconclusive.
 */
export function gate(
  verdict: Verdict,
  results: readonly ThresholdResult[],
  isStalled: (result: ThresholdResult) => boolean = () => false,
  metrics: readonly Metric[] = [],
  isSlowed = false,
  kills: readonly OutsideKill[] = [],
  limitOf: (result: ThresholdResult) => ExceededLimit | undefined = () => undefined,
): Verdict {
  if (results.length === 0) return verdict;
  const checked = results.map((result) => {
    const qualifiers = metrics.find(({ name }) => name === result.figure)?.qualifiers;
    return concludeThreshold(result, { isStalled: isStalled(result), isSlowed, qualifiers, limit: limitOf(result) });
  });
  const evidence = checked.map(({ evidence: one }) =>
    one.kind === "threshold" && kills.length > 0 ? withSuffix(one, `, but ${outsideKillText(kills)}`) : one,
  );
  return { ...amendVerdict(verdict, evidence), thresholds: checked.map(({ result }) => result) };
}

interface Circumstances {
  readonly isStalled?: boolean;
  /** The build has the race detector. */
  readonly isSlowed?: boolean;
  readonly qualifiers?: readonly ValueQualifier[] | undefined;
  /** The limit of the store whose refusals explain a miss. */
  readonly limit?: ExceededLimit | undefined;
}

/** A threshold's final result and its evidence. A miss is waived if the circumstances explain it. */
export function concludeThreshold(
  result: ThresholdResult,
  { isStalled = false, isSlowed = false, qualifiers, limit }: Circumstances = {},
): { readonly result: ThresholdResult; readonly evidence: Evidence } {
  if (limit !== undefined) return missedBecause(result, "oversized-requests", `requests exceeded ${limitText(limit)}`);
  if (isSlowed && result.verdict === "missed" && result.beyondTiming !== true)
    return missedBecause(result, "race-detector", "the race detector slows the store down");
  if (result.verdict === "missed" && result.cpuLimit !== undefined) return missedWhenThrottled(result, result.cpuLimit);
  const evidence = thresholdEvidence(result);
  const isMissedInStalls = result.verdict === "missed" && result.onlyInStalls === true;
  if (!isStalled && !isMissedInStalls)
    return { result, evidence: withQualifiers(evidence, qualifiersOf(result, qualifiers)) };
  const excused = withSuffix(evidence, `, but ${STALLED}`);
  return {
    result: { ...result, verdict: "inconclusive", reason: STALLED },
    evidence: waive("stalled-metric", withQualifiers(excused, qualifiersOf(result))),
  };
}

function withQualifiers(evidence: Evidence, qualifiers: readonly ValueQualifier[]): Evidence {
  return { ...evidence, ...qualifiersField(qualifiers) };
}

function missedWhenThrottled(result: ThresholdResult, cores: number): ReturnType<typeof concludeThreshold> {
  const excused = withSuffix(thresholdEvidence(result), `, but ${STALLED}`);
  const isHidden = result.isCpuLimitHidden;
  const qualifier = { kind: "cpu-limit", cores, ...(isHidden && { isHidden }) } as const;
  const qualified = withQualifiers(excused, qualifiersOf(result, [qualifier]));
  const limit = isHidden ? "the CPU limit of the task or cgroup that contains this container" : cpuLimitText(cores);
  return {
    result: { ...result, verdict: "inconclusive", reason: `${cpuLimitText(cores, isHidden)} throttled the run` },
    evidence: waive("stalled-metric", { ...qualified, advice: `Raise ${limit}, or send less load.` }),
  };
}

function missedBecause(
  result: ThresholdResult,
  waiver: WaiverName,
  reason: string,
): ReturnType<typeof concludeThreshold> {
  const evidence = thresholdEvidence(result);
  return {
    result: { ...result, verdict: "inconclusive", reason },
    evidence: waive(waiver, withSuffix(evidence, `, but ${reason}`)),
  };
}

/** Converts one threshold's result into evidence for an outcome. */
export function thresholdEvidence(result: ThresholdResult): Evidence {
  const isUnmeasured = result.value === null && result.verdict === "inconclusive";
  return {
    ...about("threshold", result.text),
    ...classified(
      KINDS[result.verdict],
      result.isLowerBound || result.isIncomplete ? "lower-bound" : "too-few-samples",
    ),
    ...(result.isLowerBound && {
      advice: measureOf(result.figure)?.isOutage ? OUTAGE_ADVICE : CUT_SHORT_ADVICE,
    }),
    ...(result.isIncomplete && { advice: result.hidesCalls ? HIDDEN_CALLS_ADVICE : UNSEEN_CALLS_ADVICE }),
    ...(result.isSparse && { advice: SPARSE_ADVICE }),
    ...(result.lacksMetrics && { advice: NO_METRICS_ADVICE }),
    summary: `Threshold ${result.verdict}: ${result.text}, ${isUnmeasured ? "" : "measured: "}${measuredText(result)}`,
  };
}

/**
 * Adjusts the threshold results of an interrupted run. A threshold on an interval that was cut short becomes
 * inconclusive, unless it bounds a maximum that has already exceeded its limit.
 */
export function afterInterrupt(
  results: readonly ThresholdResult[],
  { phases, faults }: Plan,
  intervals: readonly Interval[],
): readonly ThresholdResult[] {
  const incomplete = new Set<string>();
  for (const { name, durationMs, loop } of phases.filter(({ measured }) => measured)) {
    const own = intervals.filter(({ phase }) => phase.name === name);
    if (own.reduce((sum, { startNs, endNs }) => sum + endNs - startNs, 0) >= durationMs * 1e6) continue;
    incomplete.add(WHOLE_RUN).add(own.at(-1)?.name ?? WHOLE_RUN);
    if (loop.kind === "open" && hasHealthyInterval({ phases, faults })) incomplete.add(HEALTHY);
    if (loop.kind === "open" && hasOpenLoopInterval({ phases, faults })) incomplete.add(OPEN_LOOP);
    // Once a repeating fault has begun, any interval may recur.
    const repeating = faults.filter(({ everyMs }) => everyMs !== undefined);
    const first = own.findIndex((interval) => repeating.some((fault) => interval.faults.includes(fault.name)));
    if (first !== -1) for (const interval of own.slice(first)) incomplete.add(interval.name);
  }
  return results.map((result) => {
    const { where = "" } = splitMetricName(result.figure) ?? {};
    if (result.verdict === "inconclusive" || isExceeded(result) || !incomplete.has(where)) return result;
    return { ...result, verdict: "inconclusive", reason: "the run was interrupted" };
  });
}

/**
 * Adjusts the threshold results of a run that goes on, and is measured up to `untilNs`. Only those stand that nothing
 * can change any more: an exceeded maximum or count, and any on an interval of a phase that has ended.
 */
export function beforeEnd(
  results: readonly ThresholdResult[],
  intervals: readonly Interval[],
  events: readonly RunEvent[],
  untilNs: number,
): readonly ThresholdResult[] {
  const ended = events.flatMap((event) => (event.kind === "phase-ended" && event.atNs <= untilNs ? event.phase : []));
  return results.map((result) => {
    const { where } = splitMetricName(result.figure) ?? {};
    const own = intervals.filter(({ name }) => name === where);
    const isComplete = own.length > 0 && own.every(({ phase }) => ended.includes(phase.name));
    if (result.verdict === "inconclusive" || isExceeded(result) || isComplete) return result;
    return { ...result, verdict: "inconclusive", reason: "the run has not ended" };
  });
}

/** Whether a value that can only rise is already over its upper limit. */
function isExceeded({ figure, verdict, comparison }: ThresholdResult): boolean {
  const aggregation = measureOf(figure)?.aggregation;
  return verdict === "missed" && comparison.startsWith("<") && (aggregation === "maximum" || aggregation === "sum");
}
