/**
 * Estimates the throughput that a store may have reached if the host had not throttled the run, by a CPU quota or by
 * giving most of its CPU to others. A backlog raises the throughput after a stall, so unlike a latency, a throughput
 * gets no allowance for the aftermath.
 */
import { assert } from "../../base/assert.ts";
import { sum } from "../../base/sum.ts";
import { UNTHROTTLED_SHARE_MIN } from "../model/host-stalls.ts";
import type { OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { RequestSummary } from "../model/samples.ts";
import { type Interval, lengthOf, type Span, type TimedPhase } from "./intervals.ts";
import type { SpanSet } from "./span-set.ts";

/** What is counted of one subject's requests. */
interface Counts {
  readonly ok: number;
  readonly timeouts: number;
  readonly backpressure: number;
  readonly completed: number;
  readonly completedThrottled: number;
}

export interface ThrottledRun {
  /** The throttling that counts as a stall of the host, which leaves out that by the members' own use of the CPU. */
  readonly throttled: SpanSet;
  readonly phases: readonly TimedPhase[];
}

/** An operation class, all of them together, or a workload, which sets its own pace. */
type Subject = OperationClass | "request" | "workload";

/** The throttling in the intervals of one summary. */
export class Throttling {
  readonly #run: ThrottledRun;
  /** The planned requests for each one that was counted. A throttled load generator sends fewer, and ends late. */
  readonly #plannedPerSent: number;

  /** `sent` is the number of requests in the open loops among `intervals`. */
  constructor(run: ThrottledRun, intervals: readonly Interval[], sent: number) {
    this.#run = run;
    const planned = sum(intervals.map((interval) => this.#plannedIn(interval, interval.phase, "request")));
    this.#plannedPerSent = sent === 0 ? 1 : Math.max(1, planned / sent);
  }

  /** `intervals` are those in which the subject was sent. The result is empty if none of them was throttled. */
  estimate(
    subject: Subject,
    counts: Counts,
    intervals: readonly Interval[],
  ): Pick<RequestSummary, "unthrottledPerSecond"> {
    if (!intervals.some((interval) => this.#run.throttled.overlaps(interval))) return {};
    const requests = Math.min(
      this.#servableRequests(subject, counts, intervals),
      this.#extrapolatedRequests(subject, counts, intervals),
    );
    if (!Number.isFinite(requests)) return { unthrottledPerSecond: null };
    // Without rounding, floating-point error would decide a threshold that equals the planned rate.
    return { unthrottledPerSecond: Number((requests / (lengthOf(intervals) / 1e9)).toFixed(6)) };
  }

  /** More CPU raises neither the rate of an open loop, nor the share of it that the store does not reject. */
  #servableRequests(subject: Subject, { ok, timeouts, backpressure }: Counts, intervals: readonly Interval[]): number {
    if (!intervals.every(({ phase }) => isScheduled(subject, phase))) return Number.POSITIVE_INFINITY;
    return (ok + timeouts + backpressure) * this.#plannedPerSent;
  }

  /** The successes if the store had always served the load as it did while it was not throttled. */
  #extrapolatedRequests(subject: Subject, counts: Counts, intervals: readonly Interval[]): number {
    assert(counts.completedThrottled <= counts.completed, "the successes under throttling are among all successes");
    const scheduled = intervals.filter(({ phase }) => isScheduled(subject, phase));
    const selfPaced = intervals.filter(({ phase }) => !isScheduled(subject, phase));
    // A quota throttles the highest rates first, so an open loop is weighed by its requests and not by its time.
    const share = Math.min(
      this.#unthrottledShare(scheduled, (span, phase) => this.#plannedIn(span, phase, subject)),
      this.#unthrottledShare(selfPaced, (span) => lengthOf([span])),
    );
    if (share < UNTHROTTLED_SHARE_MIN) return Number.POSITIVE_INFINITY;
    return (counts.completed - counts.completedThrottled) / share;
  }

  /** The share of the load that was not throttled; 1 if there is no load. */
  #unthrottledShare(intervals: readonly Interval[], loadIn: (span: Span, phase: Phase) => number): number {
    const all = sum(intervals.map((interval) => loadIn(interval, interval.phase)));
    const unthrottled = intervals.flatMap((interval) =>
      this.#run.throttled.gapsIn(interval).map((gap) => loadIn(gap, interval.phase)),
    );
    return all === 0 ? 1 : sum(unthrottled) / all;
  }

  /** The requests that an open loop plans for a span of its phase. A ramp in steps is taken to be continuous. */
  #plannedIn(span: Span, phase: Phase, subject: Subject): number {
    const { loop, mix, durationMs } = phase;
    if (loop.kind === "closed" || subject === "workload") return 0;
    const { ratePerSecond: from, to = from } = loop;
    const middleNs = (span.startNs + span.endNs) / 2;
    const timed = this.#run.phases.findLast((one) => one.phase === phase && one.startNs <= middleNs);
    const progress = Math.min(1, (middleNs - (timed?.startNs ?? span.startNs)) / (durationMs * 1e6));
    const share = subject === "request" ? 1 : (mix[subject] ?? 0) / Math.max(Number.MIN_VALUE, sum(Object.values(mix)));
    return (share * (from + (to - from) * progress) * lengthOf([span])) / 1e9;
  }
}

function isScheduled(subject: Subject, { loop }: Phase): boolean {
  return subject !== "workload" && loop.kind === "open";
}
