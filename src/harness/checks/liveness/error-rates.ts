/**
 * Computes the error rate of each shape of request in a gap of a run, and in the windows of a long gap. One overall
 * rate would hide a store that serves plain reads, and yet fails on the second page of every list.
 */

import { assert } from "../../../base/assert.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import { classesOf } from "../../metrics/tally.ts";
import { type AccountEntry, MIX, shapeLabel } from "../../model/account.ts";
import type { Phase } from "../../model/plan.ts";
import type { ExceededLimit } from "../../model/request-limits.ts";
import { type EpochTimes, settlesIn } from "../epochs/epoch.ts";
import { type Batch, type Cause, type Gap, STEP_NS } from "./batches.ts";

/** Number of successes slower than half the deadline that indicates queueing: the store is saturated, not stuck. */
const QUEUED_MIN = 10;

/** One shape of request in one gap or window. */
export interface ErrorRate extends Span, Pick<AccountEntry, "workload" | "shape"> {
  /** Null for the requests to all members together. */
  readonly member: string | null;
  /** The share of errors of each member that was sent this shape in this period, whatever `member` is. */
  readonly shares: readonly { readonly member: string; readonly share: number }[];
  readonly interval: Interval;
  readonly requests: number;
  /** Number of errors, excluding expected ones and those from deliberate overload. */
  readonly errors: number;
  /** How many of `errors` a stall of the host can explain. */
  readonly stalled: number;
  /** How many of `stalled` a freeze or a stop can explain. */
  readonly halted: number;
  /** How many of `stalled` were timeouts on a member that promptly served other shapes meanwhile. */
  readonly isolated: number;
  /** Number of successes that were not prompt. */
  readonly slow: number;
  /** How many of `errors` no load can cause. */
  readonly defects: number;
  /** Number of errors from deliberate overload. */
  readonly overload: number;
  /** Whether a stall explains any error, other than those of a phase that seeks the store's capacity. */
  readonly isDelayed: boolean;
  /** Number of writes that the plan's quota rejected. */
  readonly overQuota: number;
  /** The most frequent reason among `errors`; empty if there are none. */
  readonly reason: string;
  /** When the first request with that reason started. A stray error before an outage is not its beginning. */
  readonly sinceNs: number;
  /** Present if some of `errors` are refusals under a limit: that limit, and the totals without those requests. */
  readonly refused?: { readonly limit: ExceededLimit; readonly others: Totals };
}

type Totals = Pick<
  ErrorRate,
  | "requests"
  | "errors"
  | "stalled"
  | "halted"
  | "isolated"
  | "slow"
  | "defects"
  | "overload"
  | "overQuota"
  | "isDelayed"
  | "reason"
  | "sinceNs"
>;

/** The error rate of each shape over a whole gap, for each member and for all together. */
export function gapRates(gap: Gap): ErrorRate[] {
  return ratesOf(gap, gap.batches, gap.batches);
}

/**
 * The same for each window of `steps` steps that has errors and settles in this epoch. A window begins at every step,
 * and the last one ends with the gap. A gap that fits into one window has none.
 */
export function* windowRates(gap: Gap, steps: number, epoch: EpochTimes): Iterable<ErrorRate[]> {
  const { interval } = gap;
  const { phase } = interval;
  const stepsInGap = Math.ceil((gap.endNs - gap.startNs) / STEP_NS);
  if (stepsInGap <= steps || phase.slices !== undefined) return;
  const byStep = Map.groupBy(gap.batches, ({ startNs }) => Math.floor((startNs - gap.startNs) / STEP_NS));
  // A rate that has risen beyond the store's capacity stays there, even once nothing succeeds in time any more.
  const isRamp = phase.loop.kind === "open" && seeksCapacity(phase);
  for (let first = 0; first + steps <= stepsInGap; first++) {
    const startNs = gap.startNs + first * STEP_NS;
    const endNs = Math.min(startNs + steps * STEP_NS, gap.endNs);
    if (!settlesIn(epoch, endNs)) continue;
    const batches = Array.from({ length: steps }, (_, step) => byStep.get(first + step) ?? []).flat();
    if (batches.every(({ result }) => typeof result === "string")) continue;
    const load = isRamp ? gap.batches.filter((batch) => batch.startNs < endNs) : batches;
    yield ratesOf({ interval, startNs, endNs }, batches, load);
  }
}

/** `load` has the requests that show whether the store was overloaded. */
function ratesOf(
  { interval, startNs, endNs }: Omit<Gap, "batches">,
  batches: readonly Batch[],
  load: readonly Batch[],
): ErrorRate[] {
  const mix = load.filter(({ workload }) => workload === MIX);
  return [...Map.groupBy(batches, shapeLabel).values()].flatMap((all) => {
    const { workload, shape } = all[0] as Batch;
    // The mix is what overloads a store, so it also explains the timeouts of the workloads beside it.
    const isOverload = overloadOf(
      interval.phase,
      workload === MIX ? mix.filter((batch) => batch.shape === shape) : mix,
    );
    const rate = (own: readonly Batch[]): Omit<ErrorRate, "member" | "shares"> => ({
      interval,
      startNs,
      endNs,
      workload,
      shape,
      ...totalOf(own, isOverload),
      ...refusedIn(own, isOverload),
    });
    const byMember = [...Map.groupBy(all, ({ member }) => member)].map(([member, own]) => ({ ...rate(own), member }));
    const shares = byMember.map(({ member, errors, requests }) => ({ member, share: errors / requests }));
    return [{ ...rate(all), member: null }, ...(byMember.length < 2 ? [] : byMember)].map((one) => ({
      ...one,
      shares,
    }));
  });
}

/** The totals of one operation class over all measured intervals, including faults. */
export interface ClassTotal {
  readonly class: string;
  readonly requests: number;
  readonly errors: number;
}

/** Totals each operation class over `intervals`, which must be sorted by time, on top of `earlier`. */
export function classTotals(
  operations: Operations,
  intervals: readonly Span[],
  earlier: readonly ClassTotal[] = [],
): readonly ClassTotal[] {
  const classOf = classesOf(operations);
  const totals = new Map(earlier.map(({ class: name, ...total }) => [name, total]));
  for (let row = 0; row < operations.length; row++) {
    const intendedNs = operations.intendedNs.get(row);
    const interval = intervals[partitionPoint(intervals, (one) => one.endNs <= intendedNs)];
    if (interval === undefined || intendedNs < interval.startNs) continue;
    const total = totals.get(classOf(row)) ?? { requests: 0, errors: 0 };
    if (total.requests === 0) totals.set(classOf(row), total);
    total.requests++;
    if (!operations.isOk(row)) total.errors++;
  }
  return [...totals].map(([name, total]) => ({ class: name, ...total }));
}

/**
 * Whether the phase probes the store's capacity (a closed loop or a rising rate), and so may overload it on purpose.
 */
export function seeksCapacity({ loop }: Phase): boolean {
  return loop.kind === "closed" || (loop.to ?? 0) > loop.ratePerSecond;
}

/** Tells the causes that come from deliberate overload, given the requests that may have overloaded the store. */
function overloadOf(phase: Phase, load: readonly Batch[]): (cause: Cause) => boolean {
  const isQueued = load.reduce((sum, { result, count }) => sum + (result === "queued" ? count : 0), 0) >= QUEUED_MIN;
  const isServed = load.some(({ result }) => typeof result === "string" && result !== "expected");
  return (cause) =>
    seeksCapacity(phase) && (cause === "delay" ? isQueued : (cause === "backpressure" || cause === "drop") && isServed);
}

function refusedIn(all: readonly Batch[], isOverload: (cause: Cause) => boolean): Pick<ErrorRate, "refused"> {
  const limitOf = ({ result }: Batch) => (typeof result === "string" ? undefined : result.limit);
  const limit = all.map(limitOf).find((one) => one !== undefined);
  if (limit === undefined) return {};
  const others = all.filter((batch) => limitOf(batch) === undefined);
  return { refused: { limit, others: totalOf(others, isOverload) } };
}

function totalOf(all: readonly Batch[], isOverload: (cause: Cause) => boolean): Totals {
  const total = {
    requests: 0,
    errors: 0,
    stalled: 0,
    halted: 0,
    isolated: 0,
    slow: 0,
    defects: 0,
    overload: 0,
    overQuota: 0,
  };
  const reasons = new Map<string, number>();
  for (const { result, count } of all) {
    total.requests += count;
    if (result === "slow" || result === "queued") total.slow += count;
    if (typeof result === "string") continue;
    const { reason, cause, stall } = result;
    if (cause === "quota") total.overQuota += count;
    else if (cause === "overload" || isOverload(cause)) total.overload += count;
    else {
      total.errors += count;
      if (stall !== null) total.stalled += count;
      if (stall === "halt") total.halted += count;
      if (result.isIsolated === true) total.isolated += count;
      if (cause === "defect") total.defects += count;
      reasons.set(reason, (reasons.get(reason) ?? 0) + count);
    }
  }
  assert(total.errors <= total.requests, "every error is that of a counted request", total);
  assert(total.stalled <= total.errors, "a stall explains only counted errors", total);
  assert(total.halted + total.isolated <= total.stalled, "prompt writes refute only a slowdown", total);
  const [reason = ""] = [...reasons].sort(([, a], [, b]) => b - a)[0] ?? [];
  const isStalledOverload = ({ result }: Batch): boolean =>
    typeof result !== "string" && result.cause === "overload" && result.stall !== null;
  const sinceNs = all
    .filter(({ result }) => typeof result !== "string" && result.reason === reason)
    .reduce((earliestNs, { startNs }) => Math.min(earliestNs, startNs), Infinity);
  return { ...total, sinceNs, isDelayed: total.stalled > 0 || all.some(isStalledOverload), reason };
}
