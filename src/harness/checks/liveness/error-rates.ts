/**
 * Counts the errors of each operation class in the fault-free intervals of a run, and classifies them by possible
 * cause.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import { classesOf } from "../../metrics/tally.ts";
import { isTimeout } from "../../model/history.ts";
import type { OperationClass } from "../../model/operations.ts";
import type { Phase } from "../../model/plan.ts";
import type { Disruptions } from "./disruptions.ts";
import type { SpanSet } from "./span-set.ts";

/** Number of successes slower than half the deadline that indicates queueing: the store is saturated, not stuck. */
const QUEUED_MIN = 10;
const BACKPRESSURE = /too many requests/;
/** The errors, besides timeouts and backpressure, that a correct cluster returns when starved of CPU or disk. */
const UNAVAILABLE = /^(unavailable|cancell?ed):|^not connected$/;
const COMPACTED = /has been compacted/;
const NO_SPACE = /database space exceeded/;

export interface ErrorContext {
  /** The measured intervals, sorted by time. */
  readonly intervals: readonly Interval[];
  readonly disruptions: Disruptions;
  /** The cluster's initial members. Added members belong to it only while a fault is active. */
  readonly members: readonly string[];
  readonly deadlineNs: number;
  /** Whether the plan sets a quota, so that writes may be rejected for lack of space. */
  readonly hasQuota: boolean;
  /** The periods in which the host was starved, extended by the backlog and elections that can follow. */
  readonly starved: SpanSet;
  /** The periods around each leader change. */
  readonly elections: SpanSet;
}

/** One operation class in one fault-free interval. */
export interface ErrorRate extends Span {
  readonly class: OperationClass;
  readonly interval: Interval;
  readonly requests: number;
  /** Number of errors, excluding expected ones and those from deliberate overload. */
  readonly errors: number;
  /** How many of `errors` a starved host can explain. */
  readonly starved: number;
  /** Number of errors from deliberate overload. */
  readonly overload: number;
  /** The most frequent reason among `errors`; empty if there are none. */
  readonly reason: string;
}

/**
 * Computes the error rate of each class in each fault-free interval, in linear time. The operations must be sorted by
 * start time.
 */
export function errorRates(operations: Operations, context: ErrorContext): readonly ErrorRate[] {
  const { disruptions, members, elections } = context;
  const gaps = context.intervals.flatMap((interval) =>
    disruptions.spans
      .gapsIn(interval)
      .map((span) => ({ ...span, interval, counts: new Map<OperationClass, Counts>() })),
  );
  const classOf = classesOf(operations);
  const { texts } = operations;
  for (let row = operations.length - 1; row >= 0; row--) {
    const [intendedNs, endNs] = [operations.intendedNs.get(row), operations.endNs.get(row)];
    const gap = gaps[partitionPoint(gaps, (one) => one.endNs <= intendedNs)];
    if (gap === undefined || intendedNs < gap.startNs || disruptions.spans.touches(intendedNs, endNs)) continue;
    const member = texts.members.text(operations.member.get(row));
    if (!members.includes(member) || endNs >= (disruptions.lostNs.get(member) ?? Number.POSITIVE_INFINITY)) continue;
    const name = classOf(row);
    const counts = gap.counts.get(name) ?? new Counts();
    gap.counts.set(name, counts);
    const startNs = operations.startNs.get(row);
    if (operations.isOk(row)) {
      counts.addSuccess(member, endNs, endNs - startNs > context.deadlineNs / 2);
      continue;
    }
    const reason = operations.reason(row);
    counts.requests++;
    if ((name === "look-back" && COMPACTED.test(reason)) || (context.hasQuota && NO_SPACE.test(reason))) continue;
    // A slow member still responds in order. A request that later ones overtook was lost, which only an election
    // excuses.
    const isLost = counts.firstSuccessNs(member) < (startNs + endNs) / 2 && !elections.touches(startNs, endNs);
    counts.addError(reason, causeOf(reason, isLost), context.starved.touches(intendedNs, endNs));
  }
  return gaps.flatMap(({ counts, ...gap }) =>
    [...counts].map(([name, one]) => ({ ...gap, class: name, ...one.total(gap.interval.phase) })),
  );
}

/** The totals of one operation class over all measured intervals, including faults. */
export interface ClassTotal {
  readonly class: OperationClass;
  readonly requests: number;
  readonly errors: number;
}

/** Totals each operation class over `intervals`, which must be sorted by time. */
export function classTotals(operations: Operations, intervals: readonly Span[]): readonly ClassTotal[] {
  const classOf = classesOf(operations);
  const totals = new Map<OperationClass, { requests: number; errors: number }>();
  for (let row = 0; row < operations.length; row++) {
    const intendedNs = operations.intendedNs.get(row);
    const interval = intervals[partitionPoint(intervals, (one) => one.endNs <= intendedNs)];
    if (interval === undefined || intendedNs < interval.startNs) continue;
    const name = classOf(row);
    const total = totals.get(name) ?? { requests: 0, errors: 0 };
    totals.set(name, total);
    total.requests++;
    if (!operations.isOk(row)) total.errors++;
  }
  return [...totals].map(([name, total]) => ({ class: name, ...total }));
}

/** The cause of an error. A correct store can produce all but `defect`. */
type Cause = "delay" | "backpressure" | "unavailable" | "defect";

function causeOf(reason: string, isLost: boolean): Cause {
  if (isTimeout(reason)) return isLost ? "defect" : "delay";
  if (BACKPRESSURE.test(reason)) return "backpressure";
  return UNAVAILABLE.test(reason) ? "unavailable" : "defect";
}

/**
 * Whether the phase probes the store's capacity (a closed loop or a rising rate), and so may overload it on purpose.
 */
function seeksCapacity({ loop }: Phase): boolean {
  return loop.kind === "closed" || (loop.to ?? 0) > loop.ratePerSecond;
}

/** Counts the requests of one class in one interval. They must be added in reverse order of start time. */
class Counts {
  requests = 0;
  #successes = 0;
  #queued = 0;
  readonly #firstSuccessNs = new Map<string, number>();
  /** Error counts by cause and reason. */
  readonly #errors = new Map<
    string,
    { readonly reason: string; readonly cause: Cause; all: number; starved: number }
  >();

  addSuccess(member: string, endNs: number, wasQueued: boolean): void {
    this.requests++;
    this.#successes++;
    if (wasQueued) this.#queued++;
    this.#firstSuccessNs.set(member, Math.min(endNs, this.firstSuccessNs(member)));
  }

  /** The earliest success at this member among the requests added so far, which are those that started later. */
  firstSuccessNs(member: string): number {
    return this.#firstSuccessNs.get(member) ?? Number.POSITIVE_INFINITY;
  }

  addError(reason: string, cause: Cause, wasStarved: boolean): void {
    const key = `${cause} ${reason}`;
    const same = this.#errors.get(key) ?? { reason, cause, all: 0, starved: 0 };
    this.#errors.set(key, same);
    same.all++;
    if (wasStarved && cause !== "defect") same.starved++;
  }

  total(phase: Phase): Pick<ErrorRate, "requests" | "errors" | "starved" | "overload" | "reason"> {
    const isOverload = (cause: Cause): boolean =>
      seeksCapacity(phase) &&
      ((cause === "delay" && this.#queued >= QUEUED_MIN) || (cause === "backpressure" && this.#successes > 0));
    const total = { requests: this.requests, errors: 0, starved: 0, overload: 0 };
    const reasons = new Map<string, number>();
    for (const { reason, cause, all, starved } of this.#errors.values()) {
      if (isOverload(cause)) total.overload += all;
      else {
        total.errors += all;
        total.starved += starved;
        reasons.set(reason, (reasons.get(reason) ?? 0) + all);
      }
    }
    const [reason = ""] = [...reasons].sort(([, a], [, b]) => b - a)[0] ?? [];
    return { ...total, reason };
  }
}
