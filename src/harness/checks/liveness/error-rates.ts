/**
 * Counts the errors of each shape of request in the fault-free intervals of a run, and classifies them by possible
 * cause. The requests are the history's operations and the entries of the account.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import type { SpanSet } from "../../metrics/span-set.ts";
import { classesOf } from "../../metrics/tally.ts";
import { type AccountEntry, MIX } from "../../model/account.ts";
import { isBackpressure, isCompacted, isTimeout } from "../../model/history.ts";
import type { Phase } from "../../model/plan.ts";
import type { Disruptions } from "./disruptions.ts";
import { isRefusal, type Stalls } from "./stalls.ts";

/** Number of successes slower than half the deadline that indicates queueing: the store is saturated, not stuck. */
const QUEUED_MIN = 10;
/** The errors, besides timeouts and backpressure, that a correct cluster returns when starved of CPU or disk. */
const UNAVAILABLE = /^(unavailable|cancell?ed):|^not connected$|^unknown: (raft proposal dropped|context canceled)$/;
const NO_SPACE = /database space exceeded/;

interface ErrorContext {
  /** The measured intervals, sorted by time. */
  readonly intervals: readonly Interval[];
  readonly disruptions: Disruptions;
  /** The cluster's initial members. Added members belong to it only while a fault is active. */
  readonly members: readonly string[];
  readonly deadlineNs: number;
  /** Whether the plan sets a quota, so that writes may be rejected for lack of space. */
  readonly hasQuota: boolean;
  readonly stalls: Stalls;
  /** The periods around each leader change. */
  readonly elections: SpanSet;
}

/** One shape of request in one fault-free interval. */
export interface ErrorRate extends Span, Pick<AccountEntry, "workload" | "shape"> {
  /** Null for the requests to all members together. */
  readonly member: string | null;
  readonly interval: Interval;
  readonly requests: number;
  /** Number of errors, excluding expected ones and those from deliberate overload. */
  readonly errors: number;
  /** How many of `errors` a starved host can explain. */
  readonly starved: number;
  /** How many of `starved` a freeze or a stop can explain. */
  readonly halted: number;
  /** How many of `errors` no load can cause. */
  readonly defects: number;
  /** Number of errors from deliberate overload. */
  readonly overload: number;
  /** Number of writes that the plan's quota rejected. */
  readonly overQuota: number;
  /** The most frequent reason among `errors`; empty if there are none. */
  readonly reason: string;
}

/** A fault-free part of an interval. The slices of a phase that alternates share their counts, and the first one's. */
interface Gap extends Span {
  readonly interval: Interval;
  /** The counts by workload, shape and member. */
  readonly counts: Map<string, Map<string, Map<string, Counts>>>;
}

/**
 * Computes the error rate of each shape in each fault-free interval, for each member and for all together, in linear
 * time. The operations must be sorted by start time.
 */
export function errorRates(
  operations: Operations,
  account: readonly AccountEntry[],
  context: ErrorContext,
): readonly ErrorRate[] {
  const gaps = new Gaps(context);
  const classOf = classesOf(operations);
  for (let row = operations.length - 1; row >= 0; row--) {
    const [intendedNs, endNs] = [operations.intendedNs.get(row), operations.endNs.get(row)];
    const shape = classOf(row);
    const counts = gaps.countsOf(
      MIX,
      shape,
      operations.texts.members.text(operations.member.get(row)),
      intendedNs,
      endNs,
    );
    if (counts === null) continue;
    const startNs = operations.startNs.get(row);
    counts.requests++;
    if (operations.isOk(row)) {
      counts.addSuccess(endNs, endNs - startNs > context.deadlineNs / 2);
      continue;
    }
    const reason = operations.reason(row);
    if (shape === "look-back" && isCompacted(reason)) continue;
    // A slow member still responds in order. A request that later ones overtook was lost, which only an election
    // or a halt excuses: after a halt, Go etcd's peer streams time out and drop the proposals on them.
    const isLost = counts.firstSuccessNs < (startNs + endNs) / 2 && !context.elections.touches(startNs, endNs);
    const cause = causeOf(reason, isLost, context);
    counts.addErrors(1, reason, cause, stallBehind(reason, cause, { startNs: intendedNs, endNs }, context.stalls));
  }
  for (const { workload, shape, member, outcome, reason = "", heldUpBy, count, startNs, endNs } of account) {
    const counts = heldUpBy === "generator" ? null : gaps.countsOf(workload, shape, member, startNs, endNs);
    if (counts === null) continue;
    counts.requests += count;
    if (outcome === "ok" || outcome === "expected") continue;
    const cause = outcome === "not-sent" ? "drop" : causeOf(reason, false, context);
    counts.addErrors(count, reason, cause, stallBehind(reason, cause, { startNs, endNs }, context.stalls));
  }
  return gaps.distinct().flatMap(ratesIn);
}

class Gaps {
  readonly #context: ErrorContext;
  readonly #gaps: readonly Gap[];

  constructor(context: ErrorContext) {
    this.#context = context;
    // One slice has too few errors to fail a run.
    const sliced = new Map<string, Gap["counts"]>();
    this.#gaps = context.intervals.flatMap((interval) =>
      context.disruptions.spans.gapsIn(interval).map((span) => {
        const counts = sliced.get(interval.name) ?? new Map();
        if (interval.phase.slices !== undefined) sliced.set(interval.name, counts);
        return { ...span, interval, counts };
      }),
    );
  }

  /** The counts that a request belongs to; null if it is not measured, or a fault or its member's loss excuses it. */
  countsOf(workload: string, shape: string, member: string, startNs: number, endNs: number): Counts | null {
    const { disruptions, members } = this.#context;
    const gap = this.#gaps[partitionPoint(this.#gaps, (one) => one.endNs <= startNs)];
    if (gap === undefined || startNs < gap.startNs || disruptions.spans.touches(startNs, endNs)) return null;
    if (!members.includes(member) || endNs >= (disruptions.lostNs.get(member) ?? Number.POSITIVE_INFINITY)) return null;
    const shapes = gap.counts.get(workload) ?? put(gap.counts, workload, new Map<string, Map<string, Counts>>());
    const byMember = shapes.get(shape) ?? put(shapes, shape, new Map<string, Counts>());
    return byMember.get(member) ?? put(byMember, member, new Counts());
  }

  /** The gaps, with those that share their counts as one. */
  distinct(): readonly Gap[] {
    const merged = new Map<Gap["counts"], Gap>();
    for (const gap of this.#gaps) merged.set(gap.counts, { ...(merged.get(gap.counts) ?? gap), endNs: gap.endNs });
    return [...merged.values()];
  }
}

function put<Value>(map: Map<string, Value>, key: string, value: Value): Value {
  map.set(key, value);
  return value;
}

function ratesIn({ counts, ...gap }: Gap): ErrorRate[] {
  const mix = [...(counts.get(MIX)?.values() ?? [])].flatMap((byMember) => [...byMember.values()]);
  return [...counts].flatMap(([workload, shapes]) =>
    [...shapes].flatMap(([shape, byMember]) => {
      const all = [...byMember.values()];
      // The mix is what overloads a store, so it also explains the timeouts of the workloads beside it.
      const isOverload = overloadOf(gap.interval.phase, workload === MIX ? all : mix);
      const rate = (member: string | null, own: readonly Counts[]): ErrorRate => ({
        ...gap,
        workload,
        shape,
        member,
        ...totalOf(own, isOverload),
      });
      return [rate(null, all), ...(all.length < 2 ? [] : [...byMember].map(([member, own]) => rate(member, [own])))];
    }),
  );
}

/** The totals of one operation class over all measured intervals, including faults. */
export interface ClassTotal {
  readonly class: string;
  readonly requests: number;
  readonly errors: number;
}

/** Totals each operation class over `intervals`, which must be sorted by time. */
export function classTotals(operations: Operations, intervals: readonly Span[]): readonly ClassTotal[] {
  const classOf = classesOf(operations);
  const totals = new Map<string, { requests: number; errors: number }>();
  for (let row = 0; row < operations.length; row++) {
    const intendedNs = operations.intendedNs.get(row);
    const interval = intervals[partitionPoint(intervals, (one) => one.endNs <= intendedNs)];
    if (interval === undefined || intendedNs < interval.startNs) continue;
    const total = totals.get(classOf(row)) ?? put(totals, classOf(row), { requests: 0, errors: 0 });
    total.requests++;
    if (!operations.isOk(row)) total.errors++;
  }
  return [...totals].map(([name, total]) => ({ class: name, ...total }));
}

/** The cause of an error. A correct store can produce all but `defect`. */
type Cause = "delay" | "drop" | "backpressure" | "unavailable" | "quota" | "defect";

function causeOf(reason: string, isLost: boolean, { hasQuota }: ErrorContext): Cause {
  if (hasQuota && NO_SPACE.test(reason)) return "quota";
  if (isTimeout(reason)) return isLost ? "defect" : "delay";
  if (isBackpressure(reason)) return "backpressure";
  return UNAVAILABLE.test(reason) ? "unavailable" : "defect";
}

type StallKind = "halt" | "slowdown";

/** The kind of stall that can explain the error of a request; null if none can. */
function stallBehind(reason: string, cause: Cause, { startNs, endNs }: Span, stalls: Stalls): StallKind | null {
  if (!stalls.touches(startNs, endNs) || (cause !== "drop" && isRefusal(reason))) return null;
  if (stalls.halts.touches(startNs, endNs)) return "halt";
  return cause === "defect" ? null : "slowdown";
}

/**
 * Whether the phase probes the store's capacity (a closed loop or a rising rate), and so may overload it on purpose.
 */
export function seeksCapacity({ loop }: Phase): boolean {
  return loop.kind === "closed" || (loop.to ?? 0) > loop.ratePerSecond;
}

/** Tells the causes that come from deliberate overload, given the requests that may have overloaded the store. */
function overloadOf(phase: Phase, load: readonly Counts[]): (cause: Cause) => boolean {
  const isQueued = load.reduce((sum, { queued }) => sum + queued, 0) >= QUEUED_MIN;
  const isServed = load.some(({ firstSuccessNs }) => Number.isFinite(firstSuccessNs));
  return (cause) =>
    seeksCapacity(phase) && (cause === "delay" ? isQueued : (cause === "backpressure" || cause === "drop") && isServed);
}

function totalOf(
  all: readonly Counts[],
  isOverload: (cause: Cause) => boolean,
): Pick<ErrorRate, "requests" | "errors" | "starved" | "halted" | "defects" | "overload" | "overQuota" | "reason"> {
  const total = { requests: 0, errors: 0, starved: 0, halted: 0, defects: 0, overload: 0, overQuota: 0 };
  const reasons = new Map<string, number>();
  for (const { requests, errors } of all) {
    total.requests += requests;
    for (const { reason, cause, count, starved, halted } of errors.values()) {
      if (cause === "quota") total.overQuota += count;
      else if (isOverload(cause)) total.overload += count;
      else {
        total.errors += count;
        total.starved += starved;
        total.halted += halted;
        if (cause === "defect") total.defects += count;
        reasons.set(reason, (reasons.get(reason) ?? 0) + count);
      }
    }
  }
  const [reason = ""] = [...reasons].sort(([, a], [, b]) => b - a)[0] ?? [];
  return { ...total, reason };
}

/** The requests of one shape to one member in one gap. Successes must be added in reverse order of start time. */
class Counts {
  requests = 0;
  /** The number of successes that took over half the deadline. */
  queued = 0;
  /** The earliest success among the requests added so far, which are those that started later. */
  firstSuccessNs: number = Number.POSITIVE_INFINITY;
  /** Error counts by cause and reason. */
  readonly errors = new Map<
    string,
    { readonly reason: string; readonly cause: Cause; count: number; starved: number; halted: number }
  >();

  addSuccess(endNs: number, wasQueued: boolean): void {
    if (wasQueued) this.queued++;
    this.firstSuccessNs = Math.min(endNs, this.firstSuccessNs);
  }

  addErrors(count: number, reason: string, cause: Cause, stall: StallKind | null): void {
    const key = `${cause} ${reason}`;
    const same = this.errors.get(key) ?? put(this.errors, key, { reason, cause, count: 0, starved: 0, halted: 0 });
    same.count += count;
    if (stall !== null) same.starved += count;
    if (stall === "halt") same.halted += count;
  }
}
