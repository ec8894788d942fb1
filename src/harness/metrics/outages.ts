/** Finds outages: the longest gaps between successful operations. */
import { assert } from "../../base/assert.ts";
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { IntColumn } from "../history/numbers.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { Outage } from "../model/samples.ts";
import { HEALING_NS } from "../model/sides.ts";
import { isWithin, lengthOf, type Span } from "./intervals.ts";
import type { Division, LoadedTime } from "./periods.ts";
import { SpanSet } from "./span-set.ts";

/** The operations of which any success ends an outage. */
type Subject = OperationClass | "writes" | "requests";

/** An outage of requests that exist only during a fault. */
export interface BoundedOutage {
  readonly subject: OperationClass | "requests";
  readonly lengthNs: number;
  /** Whether only the heal ended it, which makes it a lower bound. */
  readonly isUntilHeal: boolean;
}

interface ClassAcknowledgements {
  /** The phases in which the class was sent, each with the end of its latest success, or -Infinity if it had none. */
  readonly sentIn: Map<Phase, number>;
  /** The completion times that have not been settled. */
  instants: IntColumn;
  count: number;
}

/** Takes the completion times of successful open-loop operations, and keeps the gaps that may be an outage. */
export class Acknowledgements {
  readonly #byClass = new Map<OperationClass, ClassAcknowledgements>();
  readonly #gaps = new Map<Subject, Gaps>();

  add(name: OperationClass, phase: Phase, isOk: boolean, endNs: number): void {
    const own = getOrAdd(this.#byClass, name, () => ({
      sentIn: new Map<Phase, number>(),
      instants: new IntColumn(),
      count: 0,
    }));
    own.sentIn.set(phase, Math.max(own.sentIn.get(phase) ?? -Infinity, isOk ? endNs : -Infinity));
    if (isOk) own.instants.set(own.count++, endNs);
  }

  /** Reduces the successes up to `untilNs`, which must all have been added, to their longest gaps. */
  settle(untilNs: number, division: Division): void {
    for (const subject of [...this.#byClass.keys(), "writes", "requests"] as const)
      getOrAdd(this.#gaps, subject, () => new Gaps()).add(this.#sortedInstants(subject), untilNs, division);
    for (const own of this.#byClass.values()) {
      const { instants, count } = own;
      own.instants = new IntColumn();
      own.count = 0;
      for (let i = 0; i < count; i++) if (instants.get(i) > untilNs) own.instants.set(own.count++, instants.get(i));
    }
  }

  /** The length of the longest outage of each class that was sent. */
  outagesIn(spans: readonly Span[], phases: readonly LoadedTime[]): Partial<Record<OperationClass, number>> {
    const entries = [...this.#byClass.keys()].flatMap((name) => {
      const longest = this.outage(name, spans, phases);
      return longest === null ? [] : [[name, longest.endNs - longest.startNs]];
    });
    return Object.fromEntries(entries);
  }

  /**
   * The longest settled gap between the subject's successes that overlaps one of the spans, which must cover whole
   * groups of intervals. Only the time in which the subject was being sent counts. Returns null if none of it overlaps
   * a span.
   */
  outage(subject: Subject, spans: readonly Span[], phases: readonly LoadedTime[]): Outage | null {
    const sending = this.#sendingTime(subject, phases);
    const first = sending.spans[0];
    const last = sending.spans.at(-1);
    if (first === undefined || last === undefined) return null;
    const wanted = new SpanSet(spans.filter((span) => sending.overlaps(span)));
    // A request that outlasts the load still shows an outage until it succeeds.
    const counted = new SpanSet([...sending.spans, { startNs: last.endNs, endNs: Infinity }]);
    const lost = new SpanSet(phases.filter(({ isClusterLost }) => isClusterLost));
    let longest: Outage = { startNs: 0, endNs: 0 };
    for (const gap of this.#gaps.get(subject)?.between(first.startNs, last.endNs) ?? []) {
      const longestNs = longest.endNs - longest.startNs;
      if (gap.endNs - gap.startNs <= longestNs || !wanted.overlaps(gap)) continue;
      const parts = counted.partsIn(gap);
      const lengthNs = lengthOf(parts);
      if (lengthNs <= longestNs) continue;
      const [head, tail] = [parts[0], parts.at(-1)] as [Span, Span];
      // An outage that a time without load divides is placed at its longer end. A restore's time without load comes at
      // the end of its gap, while members rejoin.
      const startNs = lost.overlaps(gap) || lengthOf([head]) > lengthOf([tail]) ? head.startNs : tail.endNs - lengthNs;
      longest = { startNs, endNs: startNs + lengthNs };
    }
    return longest.endNs === 0 ? null : longest;
  }

  /**
   * The longest outages that overlap the spans, for requests that exist only during `times`. An outage ends with its
   * time, so those of a fault that repeats do not add up.
   */
  outagesWithin(spans: readonly Span[], times: readonly LoadedTime[]): readonly BoundedOutage[] {
    const wanted = new SpanSet(spans);
    return [...this.#byClass.keys(), "requests" as const].flatMap((subject) => {
      const sending = this.#sendingTime(subject, times);
      const gaps = this.#gaps.get(subject)?.between(-Infinity, Infinity) ?? [];
      const [longest] = gaps
        .flatMap((gap) => sending.partsIn(gap))
        .filter((part) => wanted.overlaps(part) && part.endNs > part.startNs)
        .sort((a, b) => lengthOf([b]) - lengthOf([a]));
      if (longest === undefined) return [];
      return { subject, lengthNs: lengthOf([longest]), isUntilHeal: lastsUntilHeal(longest, sending) };
    });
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

/** The gaps between one subject's successes. Of those in the same groups of intervals, it keeps the longest. */
class Gaps {
  readonly #longest = new Map<string, Span>();
  readonly #others: Span[] = [];
  /** The last settled success, and the first known one after it. */
  #lastNs = -Infinity;
  #nextNs: number | undefined;

  add(sortedInstants: Float64Array, untilNs: number, division: Division): void {
    // The latest intervals may have joined a group since the last call.
    const earlier = [...this.#longest.values()].sort((a, b) => a.startNs - b.startNs);
    this.#longest.clear();
    for (const gap of earlier) this.#keep(gap, division);
    const count = partitionPoint(sortedInstants, (instant) => instant <= untilNs);
    // Nearly every gap is shorter than an earlier one in its interval, which two comparisons show.
    let intervalEndNs = -Infinity;
    let longestNs = 0;
    for (const endNs of sortedInstants.subarray(0, count)) {
      const startNs = this.#lastNs;
      this.#lastNs = Math.max(startNs, endNs);
      if (endNs <= intervalEndNs && endNs - startNs <= longestNs) continue;
      const isComparable = this.#keep({ startNs, endNs }, division);
      longestNs = isComparable && endNs <= intervalEndNs ? endNs - startNs : 0;
      intervalEndNs = division.intervals[division.latestAt(endNs)]?.endNs ?? -Infinity;
    }
    this.#nextNs = sortedInstants[count];
  }

  /** The gaps of a load that ran from `fromNs` to `untilNs`, with those before its first and after its last success. */
  between(fromNs: number, untilNs: number): readonly Span[] {
    const gaps = [
      ...this.#longest.values(),
      ...this.#others,
      { startNs: this.#lastNs, endNs: this.#nextNs ?? untilNs },
    ];
    return gaps
      .map((gap) => (gap.startNs < fromNs ? { ...gap, startNs: fromNs } : gap))
      .sort((a, b) => a.startNs - b.startNs);
  }

  /** Returns whether all of the gap counts, so that a shorter one in the same intervals can be dropped. */
  #keep(gap: Span, { intervals, groups }: Division): boolean {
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
    if (!isComparable) {
      this.#others.push(gap);
      return false;
    }
    const key = `${groups[from]} ${groups[to]}`;
    const rival = this.#longest.get(key);
    if (rival === undefined || lengthOf([gap]) > lengthOf([rival])) this.#longest.set(key, gap);
    return true;
  }
}
