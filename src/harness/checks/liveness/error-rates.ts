/** Counts the errors of each operation class in the fault-free intervals of a run, and sorts them by possible cause. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import { classesOf } from "../../metrics/tally.ts";
import { isTimeout } from "../../model/history.ts";
import type { OperationClass } from "../../model/operations.ts";
import type { Phase } from "../../model/plan.ts";
import type { Disruptions } from "./disruptions.ts";
import type { SpanSet } from "./span-set.ts";

/** So many successes that took over half the deadline show a queue: the store is saturated, not stuck. */
const QUEUED_MIN = 10;
const BACKPRESSURE = /too many requests/;
/** What a correct cluster responds when its members get no CPU or disk time, beside timeouts and backpressure. */
const UNAVAILABLE = /^(unavailable|cancell?ed):|^not connected$/;
const COMPACTED = /has been compacted/;
const NO_SPACE = /database space exceeded/;

export interface ErrorContext {
  /** The measured stretches, in order. */
  readonly stretches: readonly Interval[];
  readonly disruptions: Disruptions;
  /** The initial members. Others belong to the cluster only while a fault is active. */
  readonly members: readonly string[];
  readonly deadlineNs: number;
  /** The plan sets a quota, so writes may be refused for lack of space. */
  readonly hasQuota: boolean;
  /** When the host was starved, and the backlog and elections that can follow. */
  readonly starved: SpanSet;
  /** The time around each change of leader. */
  readonly elections: SpanSet;
}

/** One operation class in one fault-free interval. */
export interface ErrorRate extends Span {
  readonly class: OperationClass;
  readonly stretch: Interval;
  readonly requests: number;
  /** Without expected errors and those of deliberate overload. */
  readonly errors: number;
  /** How many of `errors` a starved host can explain. */
  readonly starved: number;
  /** Errors of deliberate overload. */
  readonly overload: number;
  /** The most frequent of `errors`; empty when there are none. */
  readonly reason: string;
}

/** In the order of their intervals. Linear in the operations, which must be in the order of their starts. */
export function errorRates(operations: Operations, context: ErrorContext): readonly ErrorRate[] {
  const { disruptions, members, elections } = context;
  const intervals = context.stretches.flatMap((stretch) =>
    disruptions.spans.gapsIn(stretch).map((span) => ({ ...span, stretch, counts: new Map<OperationClass, Counts>() })),
  );
  const classOf = classesOf(operations);
  const { texts } = operations;
  for (let row = operations.length - 1; row >= 0; row--) {
    const [intendedNs, endNs] = [operations.intendedNs.get(row), operations.endNs.get(row)];
    const interval = intervals[partitionPoint(intervals, (one) => one.endNs <= intendedNs)];
    if (interval === undefined || intendedNs < interval.startNs || disruptions.spans.touches(intendedNs, endNs))
      continue;
    const member = texts.members.text(operations.member.get(row));
    if (!members.includes(member) || endNs >= (disruptions.lostNs.get(member) ?? Number.POSITIVE_INFINITY)) continue;
    const name = classOf(row);
    const counts = interval.counts.get(name) ?? new Counts();
    interval.counts.set(name, counts);
    const startNs = operations.startNs.get(row);
    if (operations.isOk(row)) {
      counts.addSuccess(member, endNs, endNs - startNs > context.deadlineNs / 2);
      continue;
    }
    const reason = operations.reason(row);
    counts.requests++;
    if ((name === "look-back" && COMPACTED.test(reason)) || (context.hasQuota && NO_SPACE.test(reason))) continue;
    // Slowness delays a member's requests in order. One that later requests overtook was lost, which only an election excuses.
    const isLost = counts.firstSuccessNs(member) < (startNs + endNs) / 2 && !elections.touches(startNs, endNs);
    counts.addError(reason, causeOf(reason, isLost), context.starved.touches(intendedNs, endNs));
  }
  return intervals.flatMap(({ counts, ...interval }) =>
    [...counts].map(([name, one]) => ({ ...interval, class: name, ...one.total(interval.stretch.phase) })),
  );
}

/** One operation class in all measured stretches, faults included. */
export interface ClassTotal {
  readonly class: OperationClass;
  readonly requests: number;
  readonly errors: number;
}

/** `stretches` are in the order of their times. */
export function classTotals(operations: Operations, stretches: readonly Span[]): readonly ClassTotal[] {
  const classOf = classesOf(operations);
  const totals = new Map<OperationClass, { requests: number; errors: number }>();
  for (let row = 0; row < operations.length; row++) {
    const intendedNs = operations.intendedNs.get(row);
    const stretch = stretches[partitionPoint(stretches, (one) => one.endNs <= intendedNs)];
    if (stretch === undefined || intendedNs < stretch.startNs) continue;
    const name = classOf(row);
    const total = totals.get(name) ?? { requests: 0, errors: 0 };
    totals.set(name, total);
    total.requests++;
    if (!operations.isOk(row)) total.errors++;
  }
  return [...totals].map(([name, total]) => ({ class: name, ...total }));
}

/** What a correct store could have for an error: only `defect` has no innocent explanation. */
type Cause = "delay" | "backpressure" | "unavailable" | "defect";

function causeOf(reason: string, isLost: boolean): Cause {
  if (isTimeout(reason)) return isLost ? "defect" : "delay";
  if (BACKPRESSURE.test(reason)) return "backpressure";
  return UNAVAILABLE.test(reason) ? "unavailable" : "defect";
}

/** A closed loop or a rising rate looks for the store's capacity, and may exceed it on purpose. */
function seeksCapacity({ loop }: Phase): boolean {
  return loop.kind === "closed" || (loop.to ?? 0) > loop.ratePerSecond;
}

/** Takes the requests of one class and interval, the last one first. */
class Counts {
  requests = 0;
  #successes = 0;
  #queued = 0;
  readonly #firstSuccessNs = new Map<string, number>();
  /** By cause and reason. */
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
