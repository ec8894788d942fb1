/** Adds a run's thresholds to the verdict of its checks. */

import { amendVerdict } from "../../checks/verdict.ts";
import { hasHealthyInterval } from "../../metrics/healthy.ts";
import type { Interval } from "../../metrics/intervals.ts";
import { measureOf } from "../../metrics/measures.ts";
import { hasOpenLoopInterval } from "../../metrics/open-loop.ts";
import type { RunEvent } from "../../model/events.ts";
import { HEALTHY, OPEN_LOOP, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import { about, classified, type Evidence, type WaiverName, withSuffix } from "../../model/outcome.ts";
import { type OutsideKill, outsideKillText } from "../../model/outside-kills.ts";
import type { Plan } from "../../model/plan.ts";
import { withThresholdFields } from "../../model/qualifier-fields.ts";
import { hasRule, rowOf } from "../../model/qualifier-kinds.ts";
import { type Qualifier, qualifierOf, requalified } from "../../model/qualifiers.ts";
import { type ExceededLimit, limitText } from "../../model/request-limits.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Verdict } from "../../model/verdict.ts";
import { waive } from "../../policy/waivers.ts";
import { allQualifiers, measuredText } from "../../report/text/threshold.ts";

const KINDS = { met: "pass", missed: "threshold", inconclusive: "inconclusive" } as const;

/** What a run knows about one of its thresholds, apart from the result. */
interface Circumstances {
  /** A stall of the host explains why the threshold was not met. */
  readonly isStalled?: boolean;
  /** The build has the race detector. */
  readonly isSlowed?: boolean;
  /** Those of the threshold's metric. */
  readonly qualifiers?: readonly Qualifier[] | undefined;
  /** The limit of the store whose refusals explain a miss. */
  readonly limit?: ExceededLimit | undefined;
}

/** Adds the thresholds' results to the verdict and its outcome. A miss stands despite `kills`, but names them. */
export function gate(
  verdict: Verdict,
  results: readonly ThresholdResult[],
  circumstancesOf: (result: ThresholdResult) => Circumstances = () => ({}),
  kills: readonly OutsideKill[] = [],
): Verdict {
  if (results.length === 0) return verdict;
  const checked = results.map((result) => concludeThreshold(result, circumstancesOf(result)));
  const evidence = checked.map(({ evidence: one }) =>
    one.kind === "threshold" && kills.length > 0 ? withSuffix(one, `, but ${outsideKillText(kills)}`) : one,
  );
  return { ...amendVerdict(verdict, evidence), thresholds: checked.map(({ result }) => result) };
}

/** A threshold's final result and its evidence. A miss is waived if the circumstances explain it. */
export function concludeThreshold(
  evaluated: ThresholdResult,
  { isStalled = false, isSlowed = false, qualifiers, limit }: Circumstances = {},
): { readonly result: ThresholdResult; readonly evidence: Evidence } {
  const result = withThresholdFields(evaluated);
  const excused = (waiver: WaiverName, cause: string, excuse?: Qualifier): ReturnType<typeof concludeThreshold> => {
    const { text = cause, advice } = excuse === undefined ? {} : rowOf(excuse);
    const evidence = withSuffix({ ...thresholdEvidence(result), ...(advice && { advice }) }, `, but ${cause}`);
    return { result: { ...result, verdict: "inconclusive", reason: text }, evidence: waive(waiver, evidence) };
  };
  const isMissed = result.verdict === "missed";
  if (limit !== undefined) return excused("oversized-requests", `requests exceeded ${limitText(limit)}`);
  if (isSlowed && isMissed && result.beyondTiming !== true)
    return excused("race-detector", "the race detector slows the store down");
  if (isStalled || (isMissed && hasRule(result, "overRuns", "excuses")))
    return excused("stalled-metric", "the host stalled", qualifierOf(result, "cpu-limit"));
  return { result, evidence: requalified(thresholdEvidence(result), allQualifiers(result, qualifiers)) };
}

/** Converts one threshold's result into evidence for an outcome. */
export function thresholdEvidence(result: ThresholdResult): Evidence {
  const { text, verdict, value, qualifiers } = result;
  const { cause = "too-few-samples", advice } = qualifiers?.map(rowOf).find((row) => row.cause) ?? {};
  const isUnmeasured = value === null && verdict === "inconclusive";
  return {
    ...about("threshold", text),
    ...classified(KINDS[verdict], cause),
    ...(advice && { advice }),
    summary: `Threshold ${verdict}: ${text}, ${isUnmeasured ? "" : "measured: "}${measuredText(result)}`,
    ...(qualifiers && { qualifiers }),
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
