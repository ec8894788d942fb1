/**
 * The floor: while a majority can talk, some write must succeed, even under a fault that excuses any single error.
 * Where not even that is demanded, a long outage gets a warning.
 */
import { assert } from "../../../base/assert.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import { sum } from "../../../base/sum.ts";
import type { Operations } from "../../history/operations.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type AccountEntry, MIX } from "../../model/account.ts";
import { SCANNED_BYTES_MAX } from "../../model/admin.ts";
import { classifyError, isRefusal, isStreamReset } from "../../model/etcd-errors.ts";
import { ALL_WRITES } from "../../model/failure.ts";
import { plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { limitBehind, sourceOf } from "../../model/request-limits.ts";
import { settlesIn } from "../epochs/epoch.ts";
import { type Allowances, ERROR_RATE_MAX, limitOf } from "./allowances.ts";
import type { ErrorContext } from "./batches.ts";
import { ERRORS_MIN } from "./error-limits.ts";
import { seeksCapacity } from "./error-rates.ts";
import type { Stalls } from "./stalls.ts";
import { doubt, evidence, failure, oneLine, SYMPTOMS_MAX, seconds } from "./texts.ts";
import { type WriteSlot, type Writes, writeSlots } from "./write-slots.ts";

/** A longer outage below the floor is checked in parts, so that a run in epochs can stop before it has ended. */
const PART_RECOVERIES = 18;
/** Two outages that are this close together are one: in two phases, or a failure and an excused one. */
const CONTINUATION_NS = 1e9;

interface FloorContext extends ErrorContext {
  readonly allowances: Allowances;
  /** The largest size of a member's database, if it is known. */
  readonly dbBytes?: number | undefined;
}

/** A time in which writes were sent, and no member acknowledged any. */
interface WriteOutage extends Span {
  /** The name of the interval in which it began. */
  readonly interval: string;
  readonly writes: number;
  /** The members that they went to. */
  readonly members: readonly string[];
  /** The latest error. */
  readonly reason: string;
  /** How much of it a stall of the host can explain. */
  readonly stalledNs: number;
}

interface Outages {
  /** The one that has not ended yet, however short. */
  readonly current: WriteOutage | null;
  /** Those that lasted for the recovery time, the gravest first. */
  readonly long: readonly WriteOutage[];
}

/** What the floor carries from one epoch to the next. */
export interface FloorState {
  readonly unsettled: readonly WriteSlot[];
  /** The outages of the writes that the floor covers, and of all writes while a quorum may exist. */
  readonly belowFloor: Outages;
  readonly excused: Outages;
  /** Whether the latest acknowledged writes had waited in a queue. */
  readonly isQueueing: boolean;
  /** Whether a write succeeded in a period in which the floor could have been missed. */
  readonly isChecked: boolean;
}

const NO_OUTAGES: Outages = { current: null, long: [] };
const INITIAL: FloorState = {
  unsettled: [],
  belowFloor: NO_OUTAGES,
  excused: NO_OUTAGES,
  isQueueing: false,
  isChecked: false,
};

/** Adds a segment's writes to the `earlier` state, and follows those that have settled in order of time. */
export function followWrites(
  operations: Operations,
  account: readonly AccountEntry[],
  context: FloorContext,
  earlier: FloorState = INITIAL,
): FloorState {
  const { disruptions, intervals, deadlineNs, epoch } = context;
  if (disruptions.spans.spans.length === 0) return earlier;
  const slots = writeSlots(operations, account, earlier.unsettled, deadlineNs);
  const belowFloor = new OutageFinder(disruptions.floor.periods, earlier.belowFloor, context, PART_RECOVERIES);
  const excused = new OutageFinder(disruptions.floor.warnedPeriods, earlier.excused, context);
  let { isQueueing, isChecked } = earlier;
  for (const { startNs, acknowledged, sent = [] } of slots.filter((slot) => settlesIn(epoch, slot.startNs))) {
    const interval = spanAt(intervals, startNs);
    if (acknowledged !== undefined) {
      belowFloor.endAt(startNs);
      excused.endAt(startNs);
      isQueueing = acknowledged === "queued";
      isChecked ||= interval !== undefined && couldBeMissed(startNs, interval, context);
    } else if (interval !== undefined) {
      // A store that rightly refuses a write could not have acknowledged it, so the lack of a success proves nothing.
      if (sent.some((writes) => isOverLimit(writes, startNs, context))) excused.endAt(startNs);
      else excused.add(sent, startNs, interval);

      const ofMajority = sent.filter(({ member }) => disruptions.floor.members.get(member)?.touches(startNs, startNs));
      const covered = ofMajority.filter((writes) => isCovered(writes, { startNs, interval, isQueueing }, context));
      if (ofMajority.some((writes) => isRightlyRefused(writes, startNs, context))) belowFloor.endAt(startNs);
      else belowFloor.add(covered, startNs, interval);
    }
  }
  const unsettled = slots.filter(({ startNs }) => startNs >= epoch.settledNs);
  return { unsettled, belowFloor: belowFloor.settle(), excused: excused.settle(), isQueueing, isChecked };
}

function couldBeMissed(atNs: number, interval: Interval, context: FloorContext): boolean {
  const { periods, recoveryNs } = context.disruptions.floor;
  const period = spanAt(periods.spans, atNs);
  if (period === undefined || atNs < period.startNs + recoveryNs || context.mayOverload === true) return false;
  if (blockingCalls(context).touches(atNs, atNs)) return false;
  return limitOf({ workload: MIX, shape: "put", interval }, context.allowances) === ERROR_RATE_MAX;
}

/** Whether the writes exceeded the store's quota, or its limit on a request. */
function isOverLimit(
  writes: Writes,
  startNs: number,
  { hasQuota, exceededLimits, disruptions }: FloorContext,
): boolean {
  const { reason, needsSpace, endNs } = writes;
  if (limitBehind(reason, sourceOf(writes), exceededLimits) !== undefined) return true;
  if (!needsSpace || classifyError(reason) !== "no-space") return false;
  return hasQuota || disruptions.explained.get("no-space")?.touches(startNs, endNs) === true;
}

function isRightlyRefused(writes: Writes, startNs: number, context: FloorContext): boolean {
  if (classifyError(writes.reason) !== "expired-login") return isOverLimit(writes, startNs, context);
  return context.disruptions.explained.get("expired-login")?.touches(startNs, writes.endNs) === true;
}

/** Whether neither the plan nor a maintenance call allows the error of these writes. */
function isCovered(
  { workload, shape, reason, endNs }: Writes,
  { startNs, interval, isQueueing }: { startNs: number; interval: Interval; isQueueing: boolean },
  context: FloorContext,
): boolean {
  const { allowances, mayOverload, hasMemoryBudget } = context;
  // A threshold bounds the errors of a whole interval, and lets one outage have them all.
  if (limitOf({ workload, shape, interval }, allowances) > ERROR_RATE_MAX) return false;

  const followsLoad = !isRefusal(reason) || (hasMemoryBudget === true && isStreamReset(reason));
  if (!followsLoad) return true;
  if (mayOverload === true) return false;
  if (seeksCapacity(interval.phase) && isQueueing) return false;
  return !blockingCalls(context).touches(startNs, endNs);
}

/**
 * The periods in which maintenance calls, such as compactions, suspend the floor. Any call suspends it if the store is
 * larger than `SCANNED_BYTES_MAX` or reports no size. In a smaller store, only calls that queue up suspend it, because
 * a single call that hangs is a symptom of an outage and not its cause: a compaction needs a commit, so it hangs in
 * every outage, and would otherwise excuse them all.
 */
function blockingCalls({ disruptions, dbBytes }: FloorContext): SpanSet {
  const isSmall = dbBytes !== undefined && dbBytes <= SCANNED_BYTES_MAX;
  return isSmall ? disruptions.queuedCalls : disruptions.calls;
}

/** Finds the outages that lie within one of some periods, from writes and acknowledgements in order of time. */
class OutageFinder {
  readonly #periods: SpanSet;
  readonly #phases: readonly Span[];
  readonly #measured: SpanSet;
  readonly #context: FloorContext;
  readonly #recoveryNs: number;
  readonly #partNs: number;
  #current: WriteOutage | null;
  #long: readonly WriteOutage[];

  constructor(periods: SpanSet, earlier: Outages, context: FloorContext, partRecoveries = Number.POSITIVE_INFINITY) {
    this.#periods = periods;
    this.#phases = phaseSpans(context.intervals);
    this.#measured = new SpanSet(context.intervals);
    this.#context = context;
    this.#recoveryNs = context.disruptions.floor.recoveryNs;
    this.#partNs = partRecoveries * this.#recoveryNs;
    this.#current = earlier.current;
    this.#long = earlier.long;
  }

  add(sent: readonly Writes[], atNs: number, { name, scheduled }: Interval): void {
    const period = spanAt(this.#periods.spans, atNs);
    const [reason] = sent.map((writes) => writes.reason).sort();
    if (period === undefined || reason === undefined) return;
    const phase = spanAt(this.#phases, atNs);
    assert(phase !== undefined, "only measured writes are followed", { atNs });
    const isPartComplete = this.#current !== null && atNs - this.#current.startNs >= this.#partNs;
    if (isPartComplete || this.#isOver(atNs) || this.#resumesIn(phase, atNs)) this.endAt(atNs);

    const soFar = this.#current ?? { startNs: atNs, endNs: atNs, interval: name, writes: 0, members: [], stalledNs: 0 };
    assert(soFar.startNs <= atNs, "writes are followed in order of time", { startNs: soFar.startNs, atNs });
    // After its phase or in an idle step, a lost write may wait for its timeout while the store would commit any other.
    const mixEndNs = Math.max(atNs, scheduled?.endNs ?? Infinity);
    const endsNs = sent.map(({ workload, endNs }) => (workload === MIX ? Math.min(endNs, mixEndNs) : endNs));
    const lastEndNs = Math.min(period.endNs, phase.endNs, Math.max(...endsNs));
    const added = { startNs: soFar.endNs, endNs: Math.max(soFar.endNs, lastEndNs) };
    const canBeStalled = sent.some((writes) => !isRefusal(writes.reason));
    this.#current = {
      ...soFar,
      endNs: added.endNs,
      writes: soFar.writes + sum(sent.map(({ count }) => count)),
      members: [...new Set([...soFar.members, ...sent.map(({ member }) => member)])].sort(),
      reason,
      stalledNs: soFar.stalledNs + (canBeStalled ? this.#context.stalls.all.sharedNs(added) : 0),
    };
  }

  /** Ends the current outage at this time, or when its last write ended if that was earlier. */
  endAt(atNs: number): void {
    if (this.#current === null) return;
    const outage = { ...this.#current, endNs: Math.min(this.#current.endNs, atNs) };
    this.#current = null;
    if (durationOf(outage) < this.#recoveryNs) return;
    // Failures come first, so that the others never displace them.
    const fails = (one: WriteOutage): number => Number(verdictOf(one, this.#recoveryNs) === "missed");
    this.#long = [...this.#long, outage]
      .sort((a, b) => fails(b) - fails(a) || durationOf(b) - durationOf(a))
      .slice(0, SYMPTOMS_MAX);
  }

  settle(): Outages {
    const { settledNs } = this.#context.epoch;
    if (this.#isOver(settledNs)) this.endAt(settledNs);
    return { current: this.#current, long: this.#long };
  }

  /** Whether the writes paused, and resume in a later phase. The store may have been able to commit in between. */
  #resumesIn(phase: Span, atNs: number): boolean {
    if (this.#current === null || this.#current.endNs > phase.startNs) return false;
    return this.#measured.sharedNs({ startNs: this.#current.endNs, endNs: atNs }) > CONTINUATION_NS;
  }

  /** An outage ends with its period, and does not reach across a recovery time without writes, which is unchecked. */
  #isOver(atNs: number): boolean {
    if (this.#current === null) return false;
    const period = spanAt(this.#periods.spans, this.#current.startNs);
    return period === undefined || atNs >= period.endNs || atNs > this.#current.endNs + this.#recoveryNs;
  }
}

/** Joins the intervals of each phase, or of each slice of one. */
function phaseSpans(intervals: readonly Interval[]): readonly Span[] {
  return [...Map.groupBy(intervals, ({ phase }) => phase.name).values()]
    .flatMap((own) => new SpanSet(own).spans)
    .sort((a, b) => a.startNs - b.startNs);
}

function verdictOf(outage: WriteOutage, recoveryNs: number): "missed" | "stalled" | "too-few-writes" {
  assert(outage.writes > 0, "a time without writes is no outage");
  assert(durationOf(outage) >= recoveryNs, "an outage counts only if it lasted for the recovery time");
  if (durationOf(outage) - outage.stalledNs < recoveryNs) return "stalled";
  return outage.writes >= ERRORS_MIN ? "missed" : "too-few-writes";
}

/** A failure or a doubt if the floor was missed. */
export function checkFloor({ belowFloor }: FloorState, recoveryNs: number, stalls: Stalls): Evidence[] {
  const [worst] = belowFloor.long;
  if (worst === undefined) return [];
  const verdict = verdictOf(worst, recoveryNs);
  if (verdict === "too-few-writes")
    return [doubt("unresponsive", `Liveness is inconclusive with fewer than ${ERRORS_MIN} writes: ${missText(worst)}`)];
  const { startNs: sinceNs, members, reason } = worst;
  const stuck = [{ what: ALL_WRITES, sinceNs, members, errorClass: classifyError(reason) }];
  const excuse = verdict === "stalled" ? stalls.excuse : null;
  return [failure(stuck, belowFloor.long.map(missText), excuse, worst)];
}

/** A warning of the long outages that neither the floor nor the evidence in `found` reports. */
export function excusedOutages({ belowFloor, excused }: FloorState, found: readonly Evidence[]): Evidence[] {
  const reported = new SpanSet([...belowFloor.long, ...found.flatMap(({ window }) => window ?? [])]);
  const [longest, ...others] = excused.long
    .filter(({ startNs, endNs }) => !reported.touches(startNs - CONTINUATION_NS, endNs + CONTINUATION_NS))
    .sort((a, b) => durationOf(b) - durationOf(a));
  if (longest === undefined) return [];
  const more = others.length === 0 ? "" : ", the longest of several outages";
  const summary = `No write succeeded ${periodText(longest)}${more}. The faults excuse that; a threshold on errors would limit it`;
  const details = others.map((outage) => `No write succeeded ${periodText(outage)}`);
  return [{ ...evidence("warning", summary), subject: "outage", details }];
}

function missText(outage: WriteOutage): string {
  const sent = `${plural(outage.writes, "write")} to ${outage.members.join(", ")}`;
  return `no write succeeded ${periodText(outage)}, although a majority was connected and the recovery time had passed (${sent}); last error: ${oneLine(outage.reason)}`;
}

function periodText(outage: WriteOutage): string {
  return `for ${seconds(durationOf(outage))} in ${outage.interval} (${seconds(outage.startNs)} to ${seconds(outage.endNs)})`;
}

function durationOf({ startNs, endNs }: Span): number {
  return endNs - startNs;
}

/** `spans` must be disjoint and sorted. */
function spanAt<Found extends Span>(spans: readonly Found[], atNs: number): Found | undefined {
  const next = spans[partitionPoint(spans, ({ endNs }) => endNs <= atNs)];
  return next !== undefined && next.startNs <= atNs ? next : undefined;
}
