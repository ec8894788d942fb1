/** Finds outages: the longest gaps between successful operations in which one failed, was dropped or waited long. */
import { assert } from "../../base/assert.ts";
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { IntColumn } from "../history/numbers.ts";
import { longestFailoverNs } from "../model/failover.ts";
import { LONG_WAIT_MIN_NS, longWaitNs } from "../model/long-wait.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { OutageSubject, RequestOutages } from "../model/request-outages.ts";
import type { Outage } from "../model/samples.ts";
import { HEALING_NS } from "../model/sides.ts";
import { type Gap, GapCuts, gapBefore, gapWithin, isUnderWay, nextInjectionNs } from "./gap-cuts.ts";
import { type Interval, isWithin, lengthOf, type Span } from "./intervals.ts";
import type { Division, LoadedTime } from "./periods.ts";
import { SpanIndex } from "./span-index.ts";
import { SpanSet } from "./span-set.ts";

const LONG_GAPS_MAX = 1000;

/** The operations of which any success ends an outage. */
type Subject = OperationClass | "writes" | "requests";

/** Failures that are closer than this are kept as one span. */
const FAILURES_APART_NS = 1e6;
/**
 * This many failures after the last success, over this long, show an outage that had not ended. Fewer may just have
 * gone to a member that was down while the others served, so they show one only if they went to most of the members.
 */
const UNENDED_FAILURES = 8;
const UNENDED_FAILURES_MIN = 2;
const UNENDED_MIN_NS = 250e6;
/** More than enough waits to add up to a long one. */
const WAITS_KEPT = 16;

/** The longest outage and the longest idle gap of a subject in some intervals. */
export interface LongestGaps {
  readonly subject: OutageSubject;
  /** 0 if there was none. */
  readonly outageNs: number;
  readonly idleNs: number;
  /** The longest part of an outage that lay within the intervals. Only for those with faults. */
  readonly withinNs?: number;
  /** Whether only the heal ended the outage, which makes it a lower bound. */
  readonly isUntilHeal: boolean;
  /** Whether an outage had not ended when the load did. */
  readonly isUnended: boolean;
}

/** The fields of a summary. Several entries of one subject count as their longest. */
export function requestOutagesOf(all: readonly LongestGaps[]): RequestOutages {
  const longestNs: Partial<Record<OutageSubject, number>> = {};
  const idleGapsNs: Partial<Record<OutageSubject, number>> = {};
  for (const { subject, outageNs } of all) longestNs[subject] = Math.max(longestNs[subject] ?? 0, outageNs);
  // An idle gap of one class may hold an outage of all writes, so it matters once it exceeds the part within a fault.
  for (const { subject, idleNs, withinNs = longestNs[subject] as number } of all)
    if (idleNs > (idleGapsNs[subject] ?? withinNs)) idleGapsNs[subject] = idleNs;
  const { requests: outageNs, ...outagesNs } = longestNs;
  const within = all.flatMap(({ subject, outageNs, withinNs = outageNs }) =>
    withinNs < outageNs ? [[subject, withinNs] as const] : [],
  );
  const subjectsThat = (flag: "isUntilHeal" | "isUnended"): readonly OutageSubject[] => [
    ...new Set(all.flatMap((one) => (one[flag] ? one.subject : []))),
  ];
  const outagesUntilHeal = subjectsThat("isUntilHeal");
  const unendedOutages = subjectsThat("isUnended");
  return {
    outagesNs,
    ...(outageNs !== undefined && { outageNs }),
    ...(Object.keys(idleGapsNs).length > 0 && { idleGapsNs }),
    ...(within.length > 0 && { outagesWithinNs: Object.fromEntries(within) }),
    ...(outagesUntilHeal.length > 0 && { outagesUntilHeal }),
    ...(unendedOutages.length > 0 && { unendedOutages }),
  };
}

interface ClassAcknowledgements {
  /** The phases in which the class was sent, each with the end of its latest success, or -Infinity if it had none. */
  readonly sentIn: Map<Phase, number>;
  /** The completion times that have not been settled. */
  instants: IntColumn;
  count: number;
  /** When requests were in flight that then succeeded after a wait, and those that failed. They are not settled. */
  waits: Span[];
  failures: Span[];
  /** The failed requests that started last, in the order of their starts. */
  readonly lastFailed: Failure[];
}

interface Failure {
  readonly member: string;
  readonly startNs: number;
}

/** One subject's gaps in the time in which it was sent. */
interface LoadedGaps {
  readonly sending: SpanSet;
  /** The sending time, and all time after it: a request that outlasts the load shows an outage until it succeeds. */
  readonly counted: SpanSet;
  /** The time from the loss of the cluster to its restore. */
  readonly lost: SpanSet;
  readonly gaps: SpanIndex<Gap>;
}

/** Takes the completion times of successful open-loop operations, and keeps the gaps that may be an outage. */
export class Acknowledgements {
  readonly #byClass = new Map<OperationClass, ClassAcknowledgements>();
  readonly #gaps = new Map<Subject, Gaps>();
  /** The members to which requests went. */
  readonly #members = new Set<string>();
  /** By the loaded time, until the next change. A summary asks about the same time for each fault and each stall. */
  #loadedGaps: WeakMap<readonly LoadedTime[], Map<Subject, LoadedGaps>> | null = null;

  add(name: OperationClass, phase: Phase, isOk: boolean, endNs: number): void {
    this.#loadedGaps = null;
    const own = this.#of(name);
    own.sentIn.set(phase, Math.max(own.sentIn.get(phase) ?? -Infinity, isOk ? endNs : -Infinity));
    if (isOk) own.instants.set(own.count++, endNs);
  }

  /** Notes for how long a request was in flight. A dropped request is a failure. */
  addFlight(name: OperationClass, member: string, isOk: boolean, startNs: number, endNs: number): void {
    this.#members.add(member);
    if (isOk && endNs - startNs < LONG_WAIT_MIN_NS) return;
    const { waits, failures, lastFailed } = this.#of(name);
    const spans = isOk ? waits : failures;
    const last = spans.at(-1);
    const reachNs = isOk ? 0 : FAILURES_APART_NS;
    if (last === undefined || startNs < last.startNs || startNs > last.endNs + reachNs) spans.push({ startNs, endNs });
    else if (endNs > last.endNs) spans[spans.length - 1] = { startNs: last.startNs, endNs };
    if (isOk) return;
    const position = partitionPoint(lastFailed, (one) => one.startNs <= startNs);
    lastFailed.splice(position, 0, { member, startNs });
    if (lastFailed.length > UNENDED_FAILURES) lastFailed.shift();
  }

  /** Reduces the time up to `untilNs` to its longest gaps. Every request that began by then must have been added. */
  settle(untilNs: number, division: Division): void {
    this.#loadedGaps = null;
    for (const subject of [...this.#byClass.keys(), "writes", "requests"] as const) {
      const classes = this.#classesOf(subject);
      const flights = {
        waits: classes.flatMap(({ waits }) => waits),
        failures: classes.flatMap(({ failures }) => failures),
      };
      getOrAdd(this.#gaps, subject, () => new Gaps()).add(this.#sortedInstants(subject), flights, untilNs, division);
    }
    for (const own of this.#byClass.values()) {
      own.waits = own.waits.filter(({ endNs }) => endNs > untilNs);
      own.failures = own.failures.filter(({ endNs }) => endNs > untilNs);
      const { instants, count } = own;
      own.instants = new IntColumn();
      own.count = 0;
      for (let i = 0; i < count; i++) if (instants.get(i) > untilNs) own.instants.set(own.count++, instants.get(i));
    }
  }

  /**
   * The longest settled gaps of each class that was sent, and of all requests, as far as they count in the intervals.
   * Those must be whole groups. `untilHeal` are the subjects whose outage only a heal ended.
   */
  gapsIn(
    intervals: readonly Interval[],
    division: Division,
    phases: readonly LoadedTime[],
    untilHeal: readonly OutageSubject[] = [],
  ): readonly LongestGaps[] {
    const cuts = new GapCuts(intervals, division);
    const hasFaults = intervals.every(({ faults }) => faults.length > 0);
    return [...this.#byClass.keys(), "requests" as const].flatMap((subject) => {
      const longest = this.#longestIn(subject, intervals, phases, cuts);
      if (longest === null) return [];
      const { outage, idleNs, isUnended } = longest;
      const outageNs = outage === null ? 0 : lengthOf([outage]);
      const isClipped = hasFaults && outageNs > 0 && subject !== "requests";
      const within = isClipped && { withinNs: this.#longestWithinNs(subject, intervals, phases, cuts) };
      const isUntilHeal = outageNs > 0 && untilHeal.includes(subject);
      return { subject, outageNs, idleNs, ...within, isUntilHeal, isUnended };
    });
  }

  #longestWithinNs(subject: Subject, spans: readonly Span[], phases: readonly LoadedTime[], cuts: GapCuts): number {
    const { lost, gaps } = this.#loadedGapsOf(subject, phases);
    const wanted = new SpanSet(spans);
    let longestNs = 0;
    for (const gap of gaps.near(wanted.spans)) {
      if (cuts.partOf(gap).isIdle && !lost.overlaps(gap)) continue;
      // The parts of one outage add up, because a second fault or a new phase divides a fault's interval.
      const parts = new SpanSet(wanted.partsIn(gap).map((part) => gapWithin(gap, part)));
      longestNs = Math.max(longestNs, lengthOf(parts.spans));
    }
    return longestNs;
  }

  /** The subject's longest outage that overlaps one of the spans, in its whole length; null if it had none. */
  outage(subject: Subject, spans: readonly Span[], phases: readonly LoadedTime[]): Outage | null {
    return this.#longestIn(subject, spans, phases)?.outage ?? null;
  }

  /** Whether the subject was already in an outage at that instant, and not just between two sparse requests. */
  isOutageUnderWay(subject: Subject, atNs: number, phases: readonly LoadedTime[]): boolean {
    const near = this.#loadedGapsOf(subject, phases).gaps.near([{ startNs: atNs, endNs: atNs + 1 }]);
    return [...near].some((gap) => isWithin(atNs, gap) && isUnderWay(gapBefore(gap, atNs)));
  }

  /** Only the time in which the subject was being sent counts. Returns null if none of it overlaps a span. */
  #longestIn(
    subject: Subject,
    spans: readonly Span[],
    phases: readonly LoadedTime[],
    cuts?: GapCuts,
  ): (Pick<LongestGaps, "idleNs" | "isUnended"> & { readonly outage: Outage | null }) | null {
    const { sending, counted, lost, gaps: settled } = this.#loadedGapsOf(subject, phases);
    const last = sending.spans.at(-1);
    const gaps = this.#gaps.get(subject);
    const wanted = new SpanSet(spans.filter((span) => sending.overlaps(span)));
    if (last === undefined || gaps === undefined || wanted.spans.length === 0) return null;
    let longest: Outage = { startNs: 0, endNs: 0 };
    let idleNs = 0;
    for (const whole of settled.near(wanted.spans)) {
      if (!wanted.overlaps(whole)) continue;
      const gap = cuts?.partOf(whole) ?? whole;
      // No request is sent while the next phase waits for a restore, but none could have succeeded.
      const isIdle = gap.isIdle && !lost.overlaps(gap);
      const longestNs = isIdle ? idleNs : longest.endNs - longest.startNs;
      if (gap.endNs - gap.startNs <= longestNs) continue;
      const parts = counted.partsIn(gap);
      const lengthNs = lengthOf(parts);
      if (lengthNs <= longestNs) continue;
      if (isIdle) {
        idleNs = lengthNs;
        continue;
      }
      const [head, tail] = [parts[0], parts.at(-1)] as [Span, Span];
      // An outage that a time without load divides is placed at its longer end. A restore's time without load comes at
      // the end of its gap, while members rejoin.
      const startNs = lost.overlaps(gap) || lengthOf([head]) > lengthOf([tail]) ? head.startNs : tail.endNs - lengthNs;
      longest = { startNs, endNs: startNs + lengthNs };
    }
    const unended = gaps.unendedAt(
      last.endNs,
      this.#classesOf(subject).flatMap(({ lastFailed }) => lastFailed),
      this.#members.size,
    );
    const isUnended = unended !== null && wanted.overlaps(unended) && (cuts?.partOf(unended) ?? unended) === unended;
    return { outage: longest.endNs === 0 ? null : longest, idleNs, isUnended };
  }

  /**
   * Like `gapsIn`, for requests that exist only during `times`. An outage ends with its time, so those of a fault that
   * repeats do not add up.
   */
  gapsWithin(spans: readonly Span[], cuts: GapCuts, times: readonly LoadedTime[]): readonly LongestGaps[] {
    const wanted = new SpanSet(spans);
    return [...this.#byClass.keys(), "requests" as const].flatMap((subject) => {
      const { sending, gaps } = this.#loadedGapsOf(subject, times);
      const parts = [...gaps.near(wanted.spans)]
        .flatMap((gap) => sending.partsIn(gap).map((part) => ({ ...gap, ...part })))
        .filter((part) => wanted.overlaps(part) && part.endNs > part.startNs)
        .map((part) => cuts.partOf(part))
        .sort((a, b) => lengthOf([b]) - lengthOf([a]));
      if (parts.length === 0) return [];
      const outage = parts.find(({ isIdle }) => !isIdle);
      return {
        subject,
        outageNs: outage === undefined ? 0 : lengthOf([outage]),
        idleNs: lengthOf(parts.filter(({ isIdle }) => isIdle).slice(0, 1)),
        isUntilHeal: outage !== undefined && lastsUntilHeal(outage, sending),
        isUnended: false,
      };
    });
  }

  #loadedGapsOf(subject: Subject, times: readonly LoadedTime[]): LoadedGaps {
    this.#loadedGaps ??= new WeakMap();
    const bySubject = getOrAdd(this.#loadedGaps, times, () => new Map<Subject, LoadedGaps>());
    return getOrAdd(bySubject, subject, () => {
      const sending = this.#sendingTime(subject, times);
      const [first, last] = [sending.spans[0], sending.spans.at(-1)];
      const gaps = first && last && this.#gaps.get(subject)?.between(first.startNs, last.endNs);
      return {
        sending,
        counted: new SpanSet([...sending.spans, ...(last ? [{ startNs: last.endNs, endNs: Infinity }] : [])]),
        lost: new SpanSet(times.filter(({ isClusterLost }) => isClusterLost)),
        gaps: new SpanIndex(gaps ?? []),
      };
    });
  }

  #of(name: OperationClass): ClassAcknowledgements {
    return getOrAdd(this.#byClass, name, () => ({
      sentIn: new Map<Phase, number>(),
      instants: new IntColumn(),
      count: 0,
      waits: [],
      failures: [],
      lastFailed: [],
    }));
  }

  /** A ramp's idle step counts only while an earlier request, which then succeeded, was waiting. */
  #sendingTime(subject: Subject, times: readonly LoadedTime[]): SpanSet {
    const classes = this.#classesOf(subject);
    return new SpanSet(
      times.flatMap((time) => {
        const { phase, scheduled } = time;
        const successesNs = classes.flatMap(({ sentIn }) => sentIn.get(phase) ?? []);
        if (successesNs.length === 0) return [];
        if (scheduled === undefined) return time;
        const startNs = Math.max(time.startNs, scheduled.startNs);
        const endNs = Math.min(time.endNs, Math.max(scheduled.endNs, ...successesNs));
        return startNs < endNs ? { startNs, endNs } : [];
      }),
    );
  }

  #classesOf(subject: Subject): readonly ClassAcknowledgements[] {
    const isIncluded = (name: OperationClass): boolean =>
      subject === "writes" ? OPERATIONS[name].request !== "get" : subject === "requests" || subject === name;
    return OPERATION_CLASSES.filter(isIncluded).flatMap((name) => this.#byClass.get(name) ?? []);
  }

  #sortedInstants(subject: Subject): Float64Array {
    const classes = this.#classesOf(subject);
    const sorted = new Float64Array(classes.reduce((sum, { count }) => sum + count, 0));
    let next = 0;
    for (const { instants, count } of classes) for (let i = 0; i < count; i++) sorted[next++] = instants.get(i);
    return sorted.sort();
  }
}

/** A side that serves has a last gap too, so only one that takes up most of its fault counts. */
function lastsUntilHeal(outage: Span, faults: SpanSet): boolean {
  const fault = faults.spans.find((span) => isWithin(outage.startNs, span));
  assert(fault !== undefined, "a side's outage lies within a fault", { outage });
  return outage.endNs >= fault.endNs - HEALING_NS && lengthOf([outage]) > lengthOf([fault]) / 2;
}

/**
 * The gaps between one subject's successes. Of those in the same groups of intervals, it keeps the longest outage and
 * the longest idle one, both in all and before a fault, and the outage with the longest part within a fault.
 */
class Gaps {
  readonly #longest = new Map<string, Gap>();
  readonly #others: Gap[] = [];
  /** The last settled success, and the first known one after it. */
  #lastNs = -Infinity;
  #nextNs: number | undefined;
  /** The first failure since `#lastNs`, as far as it is settled. */
  #failureSince: readonly Span[] = [];
  /** The waits since then. On a side, the success that ends a wait may count on the other side. */
  #waitsSince: readonly Span[] = [];
  #last: Omit<Gap, keyof Span> = { isIdle: true };

  add(
    sortedInstants: Float64Array,
    { waits, failures }: Pick<ClassAcknowledgements, "waits" | "failures">,
    untilNs: number,
    division: Division,
  ): void {
    // The latest intervals may have joined a group since the last call.
    const earlier = [...new Set(this.#longest.values())].sort((a, b) => a.startNs - b.startNs);
    this.#longest.clear();
    for (const gap of earlier) this.#keep(gap, division);
    const waiting = new SpanSet([...this.#waitsSince, ...waits]);
    const failing = new SpanSet([...this.#failureSince, ...failures]);
    const isIdleBetween = (startNs: number, endNs: number): boolean => {
      if (failing.touches(startNs, endNs)) return false;
      if (endNs - startNs < LONG_WAIT_MIN_NS) return true;
      // Every request that waits in a gap and then succeeds does so until its end, so their union is the longest wait.
      return lengthOf(waiting.partsIn({ startNs, endNs })) < longWaitNs(endNs - startNs);
    };
    const gapOf = (span: Span, isIdle: boolean): Gap => {
      if (isIdle) return { ...span, isIdle };
      const [failure] = failing.partsIn(span);
      const [wait] = waiting.partsIn(span);
      const waitingSinceNs = Math.min(failure?.startNs ?? Infinity, wait?.startNs ?? Infinity);
      return { ...span, isIdle, failedNs: failure?.endNs, waitingSinceNs };
    };
    const count = partitionPoint(sortedInstants, (instant) => instant <= untilNs);
    // Nearly every gap is shorter than an earlier one of its kind in its interval, which two comparisons show.
    let intervalEndNs = -Infinity;
    const longestNs = { idle: 0, outage: 0 };
    for (const endNs of sortedInstants.subarray(0, count)) {
      const startNs = this.#lastNs;
      const isIdle = isIdleBetween(startNs, endNs);
      const kind = isIdle ? "idle" : "outage";
      this.#lastNs = Math.max(startNs, endNs);
      if (endNs <= intervalEndNs && endNs - startNs <= longestNs[kind]) continue;
      const isComparable = this.#keep(gapOf({ startNs, endNs }, isIdle), division);
      if (isComparable && endNs <= intervalEndNs) longestNs[kind] = endNs - startNs;
      else longestNs.idle = longestNs.outage = 0;
      intervalEndNs = division.intervals[division.latestAt(endNs)]?.endNs ?? -Infinity;
    }
    this.#nextNs = sortedInstants[count];
    this.#failureSince = failing.partsIn({ startNs: this.#lastNs, endNs: untilNs + 1 }).slice(0, 1);
    this.#waitsSince = waiting.partsIn({ startNs: this.#lastNs, endNs: untilNs }).slice(-WAITS_KEPT);
    const last = { startNs: this.#lastNs, endNs: this.#nextNs ?? Infinity };
    this.#last = gapOf(last, isIdleBetween(last.startNs, last.endNs));
  }

  /** The gaps of a load that ran from `fromNs` to `untilNs`, with those before its first and after its last success. */
  between(fromNs: number, untilNs: number): readonly Gap[] {
    const gaps = [
      ...new Set(this.#longest.values()),
      ...this.#others,
      { ...this.#last, startNs: this.#lastNs, endNs: this.#nextNs ?? untilNs },
    ];
    return gaps
      .map((gap) => (gap.startNs < fromNs ? { ...gap, startNs: fromNs } : gap))
      .sort((a, b) => a.startNs - b.startNs);
  }

  /** The outage that had not ended when the load did, at `endNs`; null if there was none. */
  unendedAt(endNs: number, lastFailed: readonly Failure[], memberCount: number): Gap | null {
    if (this.#nextNs !== undefined || endNs - this.#lastNs < UNENDED_MIN_NS) return null;
    const failedSince = lastFailed.filter(({ startNs }) => startNs >= this.#lastNs);
    const isOfMost = new Set(failedSince.map(({ member }) => member)).size > memberCount / 2;
    const neededAfterSuccess = isOfMost ? UNENDED_FAILURES_MIN : UNENDED_FAILURES;
    const needed = this.#lastNs === -Infinity ? 1 : neededAfterSuccess;
    return failedSince.length >= needed ? { ...this.#last, startNs: this.#lastNs, endNs } : null;
  }

  /** Returns whether all of the gap counts, so that a shorter one in the same intervals can be dropped. */
  #keep(gap: Gap, division: Division): boolean {
    const { intervals, groups } = division;
    const from = partitionPoint(intervals, ({ endNs }) => endNs <= gap.startNs);
    const to = partitionPoint(intervals, ({ startNs }) => startNs < gap.endNs) - 1;
    const first = intervals[from];
    const last = intervals[to];
    if (first === undefined || last === undefined || to < from) return false;
    // Any other gap may include time without load, which does not count. There is at most one for each interval.
    const isContiguous = to === from || (to === from + 1 && first.endNs === last.startNs);
    // A gap that ends in a ramp's last step is the wait of a request, so it counts in full.
    const leavesRamp = first.phase !== last.phase && first.scheduled !== undefined;
    const hasIdleStep = leavesRamp || gap.startNs < (last.scheduled?.startNs ?? -Infinity);
    const isComparable = isContiguous && !hasIdleStep && gap.startNs >= first.startNs && gap.endNs <= last.endNs;
    // The outage of a member that a fault has disabled must not displace its stall at another time of the interval.
    const mayBeStall = !gap.isIdle && lengthOf([gap]) >= longestFailoverNs(0) && this.#others.length < LONG_GAPS_MAX;
    if (!isComparable || mayBeStall) {
      this.#others.push(gap);
      return false;
    }
    const faultNsOf = ({ startNs }: Gap): number => nextInjectionNs(division, startNs + 1);
    const beforeFault = (one: Gap): Gap => gapBefore(one, faultNsOf(one));
    const meetsFault = faultNsOf(gap) < gap.endNs;
    // A gap that is cut at the fault must not displace one that counts in full.
    const kind = `${groups[from]} ${groups[to]} ${meetsFault && isUnderWay(beforeFault(gap))}`;
    this.#keepLonger(kind, gap, (one) => one);
    if (meetsFault) this.#keepLonger(`${groups[from]} before a fault`, gap, beforeFault);
    // Where a fault repeats, the longest gap across its start or its heal need not have the longest part within it.
    if (to > from && !gap.isIdle) {
      const partAt = (one: Gap, atNs: number): Gap => gapWithin(one, intervals[division.latestAt(atNs)] ?? one);
      if (first.faults.length > 0) this.#keepLonger(`${kind} head`, gap, (one) => partAt(one, one.startNs));
      if (last.faults.length > 0) this.#keepLonger(`${kind} tail`, gap, (one) => partAt(one, one.endNs - 1));
    }
    return true;
  }

  /** Keeps the gap unless one of the same `kind` has a part that is as long, and likewise idle or not. */
  #keepLonger(kind: string, gap: Gap, partOf: (gap: Gap) => Gap): void {
    const part = partOf(gap);
    const key = `${kind} ${part.isIdle}`;
    const rival = this.#longest.get(key);
    if (rival === undefined || lengthOf([part]) > lengthOf([partOf(rival)])) this.#longest.set(key, gap);
  }
}
