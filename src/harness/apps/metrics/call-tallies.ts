/** Counts the calls and outages of one application, in memory that does not grow with their number. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import { Histogram } from "../../../base/histogram.ts";
import { BUCKETS_MAX, Buckets } from "../../metrics/buckets.ts";
import type { Span } from "../../metrics/intervals.ts";
import {
  type AppSummary,
  CALL_ERRORS,
  type CallBucket,
  type CallError,
  type LongestWait,
} from "../../model/app-samples.ts";
import { WHOLE_RUN } from "../../model/metric.ts";
import type { Wait } from "../model/calls.ts";
import type { CallSink, EndedCall } from "./call-meter.ts";
import type { AppIntervals } from "./intervals.ts";
import { longest, NOTABLE_WAIT_NS } from "./waits.ts";

/**
 * A fault is recorded only once it is in place, with the time at which its injection began. So the latest calls are
 * held back, and the oldest batch of them is counted whenever there are this many.
 */
export const HELD_MAX = 40_000;
const BATCH = 5000;
const BUCKET_NS = 500e6;
/** For each instance: the notable outages, the notably slow calls, and the periods of failures. */
const PERIODS_MAX = 5000;
const FAILURES_NS = 250e6;
/** A store may word every error differently. This many messages are counted, and the commonest few are stored. */
const MESSAGES_COUNTED_MAX = 1000;
const MESSAGES_MAX = 3;
const MESSAGE_MAX_CHARACTERS = 200;

/** The failed calls of a period. */
export interface Failures extends Span {
  readonly count: number;
}

interface InstanceTally {
  ok: number;
  errors: number;
  errorKinds?: Partial<Record<CallError, number>>;
  outage: LongestWait;
  slowestNs?: number;
}

export class IntervalTally {
  /** The successes that ended in the interval. All else is about the calls that began in it. */
  completed = 0;
  unanswered = 0;
  readonly latencies: Histogram = new Histogram();
  readonly #instances = new Map<string, InstanceTally>();

  of(instance: string): InstanceTally {
    return getOrAdd(this.#instances, instance, () => ({ ok: 0, errors: 0, outage: { ns: 0 } }));
  }
}

class BucketTally {
  readonly latencies = new Histogram();
  readonly errors: Partial<Record<CallError, number>> = {};

  addErrors(error: CallError, count: number): void {
    if (count > 0) this.errors[error] = (this.errors[error] ?? 0) + count;
  }

  merge(other: BucketTally): void {
    this.latencies.merge(other.latencies);
    for (const error of CALL_ERRORS) this.addErrors(error, other.errors[error] ?? 0);
  }
}

export class CallTallies implements CallSink {
  readonly #intervalsSoFar: () => AppIntervals;
  readonly #held: (EndedCall | { readonly instance: string; readonly outage: Wait })[] = [];
  readonly #intervals = new Map<string, IntervalTally>();
  readonly #buckets = new Buckets(BUCKET_NS, () => new BucketTally());
  readonly #outages = new Map<string, Wait[]>();
  readonly #slowCalls = new Map<string, Span[]>();
  readonly #failures = new Map<string, Record<"began" | "ended", FailureLog>>();
  readonly #unserved = new Map<string, number>();

  constructor(intervalsSoFar: () => AppIntervals) {
    this.#intervalsSoFar = intervalsSoFar;
  }

  addCall(call: EndedCall): void {
    const { instance, startNs, endNs, outcome } = call;
    this.#buckets.widen(endNs / BUCKETS_MAX);
    if (outcome === "ok") this.#buckets.at(endNs).latencies.record(endNs - startNs);
    else if (outcome !== "unfinished") {
      this.#buckets.at(endNs).addErrors(outcome, 1);
      const logs = getOrAdd(this.#failures, instance, () => ({ began: new FailureLog(), ended: new FailureLog() }));
      logs.began.add(startNs);
      logs.ended.add(endNs);
    }
    if (hasLatency(call)) keepIfNotable(this.#slowCalls, instance, { startNs, endNs });
    if (this.#held.push(call) >= HELD_MAX) this.count(this.#intervalsSoFar(), BATCH);
  }

  addOutage(instance: string, outage: Wait): void {
    keepIfNotable(this.#outages, instance, outage);
    if (this.#held.push({ instance, outage }) >= HELD_MAX) this.count(this.#intervalsSoFar(), BATCH);
  }

  /** Counts the oldest of what is held back. Default: all, which must precede `in`. */
  count(intervals: AppIntervals, limit: number = this.#held.length): void {
    for (const held of this.#held.splice(0, limit)) {
      if (!("outage" in held)) this.#countCall(held, intervals);
      else
        for (const { name, ...counted } of intervals.ofWait(held.outage)) {
          const tally = this.in(name).of(held.instance);
          tally.outage = longer(tally.outage, counted);
        }
    }
  }

  in(interval: string): IntervalTally {
    return getOrAdd(this.#intervals, interval, () => new IntervalTally());
  }

  /** The store's commonest messages for the calls that it could not serve. Like `in`, it must follow `count`. */
  get unserved(): NonNullable<AppSummary["unserved"]> {
    const ranked = [...this.#unserved].sort(([, a], [, b]) => b - a);
    return ranked.slice(0, MESSAGES_MAX).map(([message, count]) => ({ message, count }));
  }

  outagesOf(instance: string): readonly Wait[] {
    return this.#outages.get(instance) ?? [];
  }

  slowCallsOf(instance: string): readonly Span[] {
    return this.#slowCalls.get(instance) ?? [];
  }

  /** In order of time. A failure's cause is where its call began, and the charts count it where it ended. */
  failuresOf(instance: string, by: "began" | "ended"): readonly Failures[] {
    return this.#failures.get(instance)?.[by].periods ?? [];
  }

  /** The buckets that begin within `span`, or reach into it. */
  bucketsIn(span: Span): readonly CallBucket[] {
    this.#buckets.widen(span.endNs / BUCKETS_MAX);
    const { widthNs } = this.#buckets;
    const first = Math.floor(span.startNs / widthNs);
    return Array.from({ length: Math.ceil(span.endNs / widthNs) - first }, (_, i) => {
      const { latencies, errors } = this.#buckets.get(first + i);
      const quantile = (q: number): number | null => (latencies.count === 0 ? null : Math.round(latencies.quantile(q)));
      const startNs = (first + i) * widthNs;
      const ok = latencies.count;
      return { startNs, endNs: startNs + widthNs, ok, errors, p50Ns: quantile(0.5), p99Ns: quantile(0.99) };
    });
  }

  #countMessage(full: string): void {
    const message = full.slice(0, MESSAGE_MAX_CHARACTERS);
    const count = this.#unserved.get(message);
    if (count !== undefined || this.#unserved.size < MESSAGES_COUNTED_MAX)
      this.#unserved.set(message, (count ?? 0) + 1);
  }

  #countCall(call: EndedCall, intervals: AppIntervals): void {
    const { instance, startNs, endNs, outcome } = call;
    const latencyNs = endNs - startNs;
    for (const name of intervals.ofCall(call)) {
      const tally = this.in(name);
      const own = tally.of(instance);
      if (name === WHOLE_RUN && outcome === "unserved" && call.message) this.#countMessage(call.message);
      if (outcome === "ok") own.ok++;
      else if (outcome !== "unfinished") {
        own.errors++;
        own.errorKinds ??= {};
        own.errorKinds[outcome] = (own.errorKinds[outcome] ?? 0) + 1;
      }
      if (!hasLatency(call)) continue;
      if (outcome !== "ok" && !call.isAnswered) tally.unanswered++;
      tally.latencies.record(latencyNs);
      if (latencyNs >= NOTABLE_WAIT_NS) own.slowestNs = Math.max(own.slowestNs ?? 0, latencyNs);
    }
    if (outcome === "ok") for (const name of intervals.at(endNs)) this.in(name).completed++;
  }
}

/** A call that timed out or never ended counts with the time that it waited. Other errors have no latency. */
function hasLatency({ outcome }: EndedCall): boolean {
  return outcome === "ok" || outcome === "timeout" || outcome === "unfinished";
}

function keepIfNotable<Period extends Span>(byInstance: Map<string, Period[]>, instance: string, wait: Period): void {
  if (wait.endNs - wait.startNs < NOTABLE_WAIT_NS) return;
  const notable = getOrAdd(byInstance, instance, () => []);
  if (notable.push(wait) > PERIODS_MAX) byInstance.set(instance, longest(notable, PERIODS_MAX / 2));
}

/** Counts failures in slots of time. Only the slots that have any take memory, and they widen if they are too many. */
class FailureLog {
  #widthNs = FAILURES_NS;
  #counts = new Map<number, number>();

  add(atNs: number): void {
    const slot = Math.floor(atNs / this.#widthNs);
    this.#counts.set(slot, (this.#counts.get(slot) ?? 0) + 1);
    while (this.#counts.size > PERIODS_MAX) {
      const wide = new Map<number, number>();
      for (const [narrow, count] of this.#counts) wide.set(narrow >> 1, (wide.get(narrow >> 1) ?? 0) + count);
      this.#counts = wide;
      this.#widthNs *= 2;
    }
  }

  get periods(): readonly Failures[] {
    return [...this.#counts]
      .sort(([a], [b]) => a - b)
      .map(([slot, count]) => ({ startNs: slot * this.#widthNs, endNs: (slot + 1) * this.#widthNs, count }));
  }
}

/** Any wait that has not ended may yet become the longest. */
export function longer(known: LongestWait, other: { readonly ns: number; readonly isUnended: boolean }): LongestWait {
  const ns = Math.max(known.ns, other.ns);
  return known.isUnended || other.isUnended ? { ns, isUnended: true } : { ns };
}
