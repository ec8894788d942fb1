/**
 * Counts the requests that no fault excuses in batches, and classifies their errors by possible cause. The requests
 * are the history's operations and the entries of the account. Batches grow coarser with age, so their number does not
 * depend on the length of a gap.
 */

import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { classesOf } from "../../metrics/tally.ts";
import { type AccountEntry, MIX, needsSpace, WATCH_STREAM } from "../../model/account.ts";
import { EXPLAINABLE_ERRORS, type ExplainableError } from "../../model/consequence.ts";
import {
  classifyError,
  isBackpressure,
  isCompacted,
  isLearnerRefusal,
  isRefusal,
  isStreamReset,
  isTimeout,
  isUnavailable,
} from "../../model/etcd-errors.ts";
import { CANCELLED_REASON } from "../../model/history.ts";
import { type ExceededLimit, limitBehind, sourceOf } from "../../model/request-limits.ts";
import type { EpochTimes } from "../epochs/epoch.ts";
import { type Disruptions, explainsError, isExcused } from "./disruptions.ts";
import { isPrompt, type PromptWrites } from "./prompt-writes.ts";
import type { Stalls } from "./stalls.ts";

/** The windows of a gap begin and end at multiples of this from its start, and no batch that they need crosses one. */
export const STEP_NS = 30e9;
/** The length of the longest window. */
export const WINDOW_STEPS = 6;
/** The length of a batch that a later epoch may still excuse. */
const UNSETTLED_SLOT_NS = 1e9;
/** The limit on the distinct errors of one shape and member in a gap, whose texts the store supplies. */
const REASONS_MAX = 100;
/** All streams of a member break when it exits, up to this long before the run records the exit. */
const EXIT_NOTICE_NS = 2e9;

export interface ErrorContext {
  /** The measured intervals, sorted by time. */
  readonly intervals: readonly Interval[];
  readonly disruptions: Disruptions;
  /** The members whose errors count. Any other belongs to the cluster only while a fault is active. */
  readonly members: readonly string[];
  /** The external members that an operator has replaced. A new member may be a learner at first. Default: none. */
  readonly replaced?: readonly string[];
  readonly deadlineNs: number;
  /** Whether the plan sets a quota, so that writes may be rejected for lack of space. */
  readonly hasQuota: boolean;
  /** The limits under which the store may refuse requests. Default: none. */
  readonly exceededLimits?: readonly ExceededLimit[] | undefined;
  /** Whether the plan sets a memory budget, under which a reset stream is backpressure. */
  readonly hasMemoryBudget?: boolean | undefined;
  /** Whether the plan accepts the errors of an overloaded store. */
  readonly mayOverload?: boolean | undefined;
  readonly stalls: Stalls;
  readonly promptWrites: PromptWrites;
  /** The periods around each leader change. */
  readonly elections: SpanSet;
  readonly epoch: EpochTimes;
}

/** The cause of an error. A correct store can produce all but `defect`. `overload` needs `mayOverload`. */
export type Cause = "delay" | "drop" | "backpressure" | "unavailable" | "overload" | "quota" | "defect";

interface ClassifiedError extends Pick<AccountEntry, "hasNoPut"> {
  readonly reason: string;
  readonly cause: Cause;
  /** The kind of stall that can explain it; null if none can. */
  readonly stall: "halt" | "slowdown" | null;
  /** Whether it is a timeout in a slowdown that did not hold up the other shapes on its member. Default: false. */
  readonly isIsolated?: boolean;
  /** The limit that the request exceeded, if that is why the store refused it. */
  readonly limit?: ExceededLimit | undefined;
}

/**
 * How a request ended. `slow` is a success that was not prompt, and `queued` one that took over half the deadline.
 * `excusable` is no error either, but a fault would have explained its timeout.
 */
type Result = "ok" | "slow" | "queued" | "excusable" | "expected" | ClassifiedError;

type Source = Pick<AccountEntry, "workload" | "shape" | "member">;

/** Requests that agree in all but their times, from the earliest start to the latest end. */
export interface Batch extends Source {
  readonly result: Result;
  count: number;
  startNs: number;
  endNs: number;
}

/**
 * A part of an interval in which a quorum must serve. All slices of a phase that alternates are one gap, since one has
 * few errors.
 */
export interface Gap extends Span {
  readonly interval: Interval;
  readonly batches: Batch[];
}

/** Whether nothing can change a gap any more, once the run is settled up to `settledNs`. */
export function isClosed({ interval, endNs }: Gap, settledNs: number): boolean {
  return interval.phase.slices === undefined ? endNs < settledNs : settledNs === Number.POSITIVE_INFINITY;
}

/**
 * Adds a segment's requests to the `carried` batches in linear time, and returns the gaps that no earlier epoch has
 * closed, and the number of the segment's measured requests, excused or not. The operations must be sorted by start.
 */
export function countRequests(
  operations: Operations,
  account: readonly AccountEntry[],
  carried: readonly Batch[],
  context: ErrorContext,
): { readonly gaps: readonly Gap[]; readonly requests: number } {
  const gaps = new Gaps(context);
  let requests = countOperations(operations, gaps, context);
  const dropCause = context.mayOverload === true ? "overload" : "drop";
  for (const entry of account) {
    if (entry.reason === CANCELLED_REASON) continue;
    const { outcome, reason = "", heldUpBy, hasNoPut, count, startNs, endNs } = entry;
    if (heldUpBy === "generator" || !gaps.isMeasured(startNs)) continue;
    if (entry.shape !== WATCH_STREAM) requests += count;
    const series = gaps.seriesOf(entry, startNs, endNs);
    if (series === null) continue;
    if (outcome === "ok" || outcome === "expected") series.add(outcome, count, startNs, endNs);
    else {
      const cause = outcome === "not-sent" ? dropCause : causeOf(reason, false, context);
      const error = classified(reason, cause, entry, context.stalls);
      series.add(hasNoPut ? { ...error, hasNoPut } : error, count, startNs, endNs);
    }
  }
  for (const batch of carried) {
    const { result, count, startNs, endNs } = batch;
    const isSettled = startNs < context.epoch.previousSettledNs;
    const series = gaps.seriesOf(batch, startNs, isSettled ? startNs : endNs);
    if (isSettled) series?.addChecked(result, count, startNs, endNs);
    else series?.add(reclassified(batch, series, context), count, startNs, endNs);
  }
  return { gaps: gaps.distinct(), requests };
}

/** Returns the number of measured operations. */
function countOperations(operations: Operations, gaps: Gaps, context: ErrorContext): number {
  let measured = 0;
  const classOf = classesOf(operations);
  for (let row = operations.length - 1; row >= 0; row--) {
    // Counting a cancelled request even as a success would dilute the error rate of the others.
    if (!operations.isOk(row) && operations.reason(row) === CANCELLED_REASON) continue;
    const intendedNs = operations.intendedNs.get(row);
    if (!gaps.isMeasured(intendedNs)) continue;
    measured++;
    const startNs = operations.startNs.get(row);
    const endNs = operations.endNs.get(row);
    const shape = classOf(row);
    const member = operations.texts.members.text(operations.member.get(row));
    const series = gaps.seriesOf({ workload: MIX, shape, member }, intendedNs, endNs);
    if (series === null) continue;
    if (operations.isOk(row)) {
      series.firstSuccessNs = Math.min(endNs, series.firstSuccessNs);
      const speed = isPrompt(endNs - intendedNs, context.deadlineNs) ? "ok" : "slow";
      series.add(endNs - startNs > context.deadlineNs / 2 ? "queued" : speed, 1, intendedNs, endNs);
      continue;
    }
    const reason = operations.reason(row);
    if (shape === "look-back" && isCompacted(reason)) {
      series.add("expected", 1, intendedNs, endNs);
      continue;
    }
    // A slow member still responds in order. A request that later ones overtook was lost, which only an election
    // or a halt excuses: after a halt, Go etcd's peer streams time out and drop the proposals on them.
    const isLost = series.overtakes(startNs, endNs) && !context.elections.touches(startNs, endNs);
    const cause = causeOf(reason, isLost, context);
    const error = classified(reason, cause, { startNs: intendedNs, endNs }, context.stalls);
    series.add({ ...error, isIsolated: series.isIsolated(error, { startNs, endNs }) }, 1, intendedNs, endNs);
  }
  return measured;
}

/** The result of an earlier segment's batch, given the successes, elections and stalls that have become known since. */
function reclassified(batch: Batch, series: Series, context: ErrorContext): Result {
  const { result, startNs, endNs } = batch;
  if (typeof result === "string") return result;
  const isOvertaken = result.cause === "defect" || series.overtakes(startNs, endNs);
  const isLost = isOvertaken && !context.elections.touches(startNs, endNs);
  const cause =
    result.cause === "drop" || result.cause === "overload" ? result.cause : causeOf(result.reason, isLost, context);
  const error = classified(result.reason, cause, batch, context.stalls);
  return { ...result, ...error, isIsolated: series.isIsolated(error, batch) };
}

function causeOf(reason: string, isLost: boolean, { hasQuota, hasMemoryBudget, mayOverload }: ErrorContext): Cause {
  if (hasMemoryBudget === true && isStreamReset(reason)) return mayOverload === true ? "overload" : "backpressure";
  if (mayOverload === true && !isRefusal(reason)) return "overload";
  if (hasQuota && classifyError(reason) === "no-space") return "quota";
  if (isTimeout(reason)) return isLost ? "defect" : "delay";
  if (isBackpressure(reason)) return "backpressure";
  return isUnavailable(reason) ? "unavailable" : "defect";
}

/** Whether a fault explains this error of a member that had to serve. */
function isExplained(
  { reason, cause }: ClassifiedError,
  member: string,
  span: Span,
  disruptions: Disruptions,
): boolean {
  if (cause === "drop") {
    // The requests that hang on an absent or delayed member fill the generator's limit, which then drops all others.
    const hanging = [...disruptions.excused.values(), ...disruptions.delayed.values()];
    if (hanging.some((spans) => spans.touches(span.startNs, span.endNs))) return true;
  }
  const error = cause === "drop" ? "timeout" : explainableOf(reason);
  return error !== null && explainsError(disruptions, error, member, span);
}

/** Whether an election or an exit can have ended the watch streams that broke in this span. */
function endsStreams({ startNs, endNs }: Span, { elections, disruptions }: ErrorContext): boolean {
  return elections.touches(startNs, endNs) || disruptions.exempt.touches(startNs, endNs + EXIT_NOTICE_NS);
}

function explainableOf(reason: string): ExplainableError | null {
  const errorClass = isUnavailable(reason) ? "unavailable" : classifyError(reason);
  return EXPLAINABLE_ERRORS.find((error) => error === errorClass) ?? null;
}

function classified(reason: string, cause: Cause, { startNs, endNs }: Span, stalls: Stalls): ClassifiedError {
  if (!stalls.touches(startNs, endNs) || (cause !== "drop" && isRefusal(reason))) return { reason, cause, stall: null };
  if (stalls.halts.touches(startNs, endNs)) return { reason, cause, stall: "halt" };
  return { reason, cause, stall: cause === "defect" ? null : "slowdown" };
}

interface IndexedGap extends Gap {
  endNs: number;
  /** By workload, shape and member. */
  readonly series: Map<string, Map<string, Map<string, Series>>>;
}

/** The parts of an interval in which a quorum must serve. Those within a fault are apart, so as to dilute no other. */
function servedParts(interval: Interval, { exempt, spans }: Disruptions): readonly Span[] {
  return exempt.gapsIn(interval).flatMap((part) => {
    const faultFree = spans.gapsIn(part);
    return [...faultFree, ...new SpanSet(faultFree).gapsIn(part)].sort((a, b) => a.startNs - b.startNs);
  });
}

class Gaps {
  readonly #context: ErrorContext;
  readonly #measured: SpanSet;
  /** The parts of the gaps, sorted by time. */
  readonly #parts: readonly (Span & { readonly gap: IndexedGap })[];

  constructor(context: ErrorContext) {
    this.#context = context;
    this.#measured = new SpanSet(context.intervals);
    const sliced = new Map<string, IndexedGap>();
    const parts = context.intervals.flatMap((interval) =>
      servedParts(interval, context.disruptions).map((span) => {
        const gap = sliced.get(interval.name) ?? { ...span, interval, batches: [], series: new Map() };
        gap.endNs = span.endNs;
        if (interval.phase.slices !== undefined) sliced.set(interval.name, gap);
        return { ...span, gap };
      }),
    );
    this.#parts = parts.filter(({ gap }) => !isClosed(gap, context.epoch.previousSettledNs));
  }

  isMeasured(atNs: number): boolean {
    return this.#measured.touches(atNs, atNs);
  }

  /** The series that a request belongs to; null if it is not measured, or a fault or its member's loss excuses it. */
  seriesOf({ workload, shape, member }: Source, startNs: number, endNs: number): Series | null {
    const { disruptions, members } = this.#context;
    const part = this.#parts[partitionPoint(this.#parts, (earlier) => earlier.endNs <= startNs)];
    if (part === undefined || startNs < part.startNs || disruptions.exempt.touches(startNs, endNs)) return null;
    if (isExcused(disruptions, member, { startNs, endNs })) return null;
    if (!members.includes(member) || endNs >= (disruptions.lostNs.get(member) ?? Number.POSITIVE_INFINITY)) return null;
    const { gap } = part;
    const shapes = gap.series.get(workload) ?? put(gap.series, workload, new Map<string, Map<string, Series>>());
    const byMember = shapes.get(shape) ?? put(shapes, shape, new Map<string, Series>());
    return byMember.get(member) ?? put(byMember, member, new Series({ workload, shape, member }, gap, this.#context));
  }

  distinct(): readonly Gap[] {
    return [...new Set(this.#parts.map(({ gap }) => gap))];
  }
}

function put<Key, Value>(map: Map<Key, Value>, key: Key, value: Value): Value {
  map.set(key, value);
  return value;
}

/** The requests of one shape to one member in one gap. */
class Series {
  /** The earliest success among the operations added so far, which are those that started later. */
  firstSuccessNs: number = Number.POSITIVE_INFINITY;
  readonly #source: Source;
  readonly #gap: Gap;
  readonly #epoch: EpochTimes;
  readonly #context: ErrorContext;
  /** The batches by result and slot. */
  readonly #batches = new Map<string, Map<number, Batch>>();
  readonly #reasons = new Set<string>();

  constructor(source: Source, gap: Gap, context: ErrorContext) {
    this.#context = context;
    this.#source = source;
    this.#gap = gap;
    this.#epoch = context.epoch;
  }

  /** Whether a later request succeeded in the first half of this one's wait. */
  overtakes(startNs: number, endNs: number): boolean {
    return this.firstSuccessNs < (startNs + endNs) / 2;
  }

  /** Whether the request's shape hung on a member that was otherwise fast, although the host was slow. */
  isIsolated({ cause, stall }: ClassifiedError, wait: Span): boolean {
    // A workload has connections of its own, about which the mix's writes say nothing.
    if (cause !== "delay" || stall !== "slowdown" || this.#source.workload !== MIX) return false;
    // An overtaken request was lost in an election, which a slow host can cause. Its shape did not hang.
    if (this.overtakes(wait.startNs, wait.endNs)) return false;
    return this.#context.promptWrites.refutesSlowHost(this.#source, wait);
  }

  /** Adds requests, unless a fault explains their error. A quota explains it only if they need space. */
  add(result: Result, count: number, startNs: number, endNs: number): void {
    if (typeof result === "string") {
      const isExcusable = explainsError(this.#context.disruptions, "timeout", this.#source.member, { startNs, endNs });
      this.addChecked(isExcusable ? "excusable" : result, count, startNs, endNs);
    } else if (classifyError(result.reason) === "no-space" && !needsSpace({ ...this.#source, ...result })) {
      this.addChecked({ ...result, cause: "defect" }, count, startNs, endNs);
    } else if (isLearnerRefusal(result.reason) && this.#context.replaced?.includes(this.#source.member)) {
      this.addChecked({ ...result, cause: "unavailable" }, count, startNs, endNs);
    } else if (!this.#isExplained(result, { startNs, endNs })) {
      const limit = limitBehind(result.reason, sourceOf(this.#source), this.#context.exceededLimits);
      this.addChecked(limit === undefined ? result : { ...result, limit }, count, startNs, endNs);
    }
  }

  #isExplained(error: ClassifiedError, span: Span): boolean {
    if (this.#source.shape === WATCH_STREAM && endsStreams(span, this.#context)) return true;
    return isExplained(error, this.#source.member, span, this.#context.disruptions);
  }

  addChecked(exact: Result, count: number, startNs: number, endNs: number): void {
    const result = typeof exact === "string" || startNs >= this.#epoch.settledNs ? exact : this.#admit(exact);
    const key =
      typeof result === "string"
        ? result
        : `${result.cause} ${result.stall} ${result.isIsolated === true} ${result.hasNoPut} ${result.limit?.flag} ${result.reason}`;
    const slots = this.#batches.get(key) ?? put(this.#batches, key, new Map<number, Batch>());
    const slot = this.#slotOf(startNs);
    const batch = slots.get(slot);
    if (batch === undefined) {
      this.#gap.batches.push(put(slots, slot, { ...this.#source, result, count, startNs, endNs }));
      return;
    }
    batch.count += count;
    batch.startNs = Math.min(batch.startNs, startNs);
    batch.endNs = Math.max(batch.endNs, endNs);
  }

  /** Numbers the unsettled seconds from 1 up and the settled steps from -1 down. What no window needs any more is 0. */
  #slotOf(startNs: number): number {
    const offsetNs = startNs - this.#gap.startNs;
    if (startNs >= this.#epoch.settledNs) return 1 + Math.floor(offsetNs / UNSETTLED_SLOT_NS);
    const isInWindow = startNs >= this.#epoch.previousSettledNs - WINDOW_STEPS * STEP_NS;
    return isInWindow ? -1 - Math.floor(offsetNs / STEP_NS) : 0;
  }

  #admit(error: ClassifiedError): ClassifiedError {
    if (this.#reasons.size < REASONS_MAX) this.#reasons.add(error.reason);
    return this.#reasons.has(error.reason) ? error : { ...error, reason: "other errors" };
  }
}
