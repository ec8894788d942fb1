/** Completes the verdict of a run's checks with what its metrics show: warnings and thresholds. */

import { RECOVERY_ELECTIONS } from "../../checks/liveness/liveness.ts";
import { emptyLogWarnings } from "../../checks/logs.ts";
import { amendVerdict } from "../../checks/verdict.ts";
import { measuredIntervals } from "../../metrics/intervals.ts";
import { metricsOf } from "../../metrics/metrics.ts";
import { inTestIntervals } from "../../metrics/test-intervals.ts";
import { evaluateRunThresholds, readThresholds } from "../../metrics/thresholds.ts";
import { type RunEvent, wasCutShort } from "../../model/events.ts";
import { formatCount, formatDuration, formatShare, plural } from "../../model/format.ts";
import { ABOUT_RUN, about, type Evidence } from "../../model/outcome.ts";
import { outsideKills } from "../../model/outside-kills.ts";
import { hasRaceDetector, type Plan } from "../../model/plan.ts";
import type { ExceededLimit } from "../../model/request-limits.ts";
import { roundTripWarning } from "../../model/round-trip-warning.ts";
import type { Samples } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Verdict } from "../../model/verdict.ts";
import { whyLogsUnread } from "../../plan/log-patterns.ts";
import { skippedAuditWarnings } from "./audit-warnings.ts";
import { faultWarnings } from "./fault-warnings.ts";
import { afterInterrupt, beforeEnd, gate } from "./gate.ts";
import { relistWarnings, unansweredListWarnings, withListAdvice } from "./list-warnings.ts";
import { missWarnings } from "./misses.ts";
import { lateRestartWarnings } from "./outside-restarts.ts";
import { limitBehindMiss } from "./refusals.ts";
import { isExplainedByStall, stabilityWarnings } from "./stability.ts";

interface MeasuredRun {
  readonly plan: Plan;
  readonly members: readonly string[];
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly electionTimeoutMs: number;
  /** The limits under which the store may refuse requests. Default: none. */
  readonly exceededLimits?: readonly ExceededLimit[] | undefined;
  /** The warnings about the parts of the plan that its checks do not cover. Default: none. */
  readonly unchecked?: readonly Evidence[];
  /** Whether the run goes on or was killed. Default: false. */
  readonly isUnfinished?: boolean;
}

/** The thresholds are evaluated on `measured`, and the warnings on the run's samples. */
export function withMetrics(checked: Verdict, run: MeasuredRun, measured: Samples = run.samples): Verdict {
  const { plan, events, samples } = run;
  const intervals = measuredIntervals(plan.phases, events, samples.durationNs);
  let results = evaluateRunThresholds(readThresholds(plan).thresholds, measured, checked);
  if (plan.isOfTest) results = inTestIntervals(results, measured);
  // A crashed load worker cuts the phases short, as an interrupt does.
  const mayBeCutShort = wasCutShort(events) || events.some(({ kind }) => kind === "harness-broke");
  if (run.isUnfinished) results = beforeEnd(results, intervals, events, samples.durationNs);
  else if (mayBeCutShort) results = afterInterrupt(results, plan, intervals);
  const stability = { ...run, recoveryNs: RECOVERY_ELECTIONS * run.electionTimeoutMs * 1e6 };
  const metrics = results.length === 0 ? [] : metricsOf(measured, checked);
  return gate(
    amendVerdict(withListAdvice(checked, plan, events), [
      ...unjudgedRequests(plan, results),
      ...(run.unchecked ?? []),
      ...quorumlessReadWarnings(samples),
      ...topologyWarnings(samples),
      ...faultWarnings(events),
      ...emptyLogWarnings(events),
      ...missWarnings(plan, samples, events),
      ...(run.isUnfinished ? [] : relistWarnings(plan, samples, events)),
      ...unansweredListWarnings(plan, samples, events),
      ...skippedAuditWarnings(events),
      ...lateRestartWarnings(samples, events),
      ...stabilityWarnings(stability),
    ]),
    results,
    (result) => ({
      isStalled: isExplainedByStall(result, stability),
      isSlowed: hasRaceDetector(plan.target),
      qualifiers: metrics.find(({ name }) => name === result.figure)?.qualifiers,
      limit: limitBehindMiss(result, run.exceededLimits ?? [], measured, checked),
    }),
    outsideKills(events),
  );
}

/**
 * The doubts about whatever the plan asks for that has no result. A command refuses such a plan before its run, but a
 * stored or a derived plan has not been validated by this release.
 */
function unjudgedRequests(plan: Plan, results: readonly ThresholdResult[]): readonly Evidence[] {
  const thresholds = (plan.thresholds ?? [])
    .map((text) => text.trim())
    .filter((text) => !results.some((result) => result.text === text))
    .map(
      (text): Evidence => ({
        ...about("threshold", text),
        kind: "inconclusive",
        cause: "no-result",
        summary: `Threshold inconclusive: ${text}, which this run cannot measure`,
      }),
    );
  const unread = whyLogsUnread(plan);
  return unread === null
    ? thresholds
    : [...thresholds, { ...ABOUT_RUN, kind: "inconclusive", cause: "log-unchecked", summary: unread }];
}

function topologyWarnings({ environment: { roundTrips = [], path } }: Samples): readonly Evidence[] {
  const summary = roundTripWarning(roundTrips, path);
  return summary === null ? [] : [{ subject: "topology", kind: "warning", summary }];
}

/** This is no violation, because a leader that holds a lease may answer alone. The checks find the stale reads. */
export function quorumlessReadWarnings({ quorumlessReads }: Samples): readonly Evidence[] {
  if (quorumlessReads === undefined) return [];
  const { count, reads, fastest } = quorumlessReads;
  const summary =
    `${formatCount(count)} of ${plural(reads, "linearizable read")} (${formatShare(count, reads)}) were too fast to have asked a quorum: ` +
    `${fastest.member} answered one in ${formatDuration(fastest.latencyNs)}, and asking another member takes at least ${formatDuration(fastest.roundTripNs)}. ` +
    "Unless the store's leader holds a lease for reads, such reads can be stale";
  return [{ subject: "read quorum", kind: "warning", summary }];
}
