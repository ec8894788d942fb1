/**
 * Finds what members failed to serve while no fault had disabled them. Only the faults of that time count: a member
 * that a rolling restart has passed, or that a repeated fault hits in another round, has no excuse.
 */
import { sum } from "../../base/sum.ts";
import type { Stall } from "../model/episodes.ts";
import { OPERATION_CLASSES, type OperationClass, writesFirst } from "../model/operations.ts";
import type { NamedIntervalSummary, Timeline } from "../model/samples.ts";
import type { DisabledMembers } from "./disabled.ts";
import { lengthOf, mainInterval, overlapNs, type Span } from "./intervals.ts";
import type { Periods } from "./periods.ts";
import type { Place } from "./places.ts";
import { SpanSet } from "./span-set.ts";

/** A stall is this many times as long as the outage of the peer that served best. */
const FACTOR = 3;
/** The longest outages of a class through a member that are examined. */
const OUTAGES_MAX = 50;
/** The errors of this long after a member's return are those of its return. */
const RETURN_NS = 1e9;
/** The writes come first, so that one of them stands for all classes that stall alike. */
const CLASSES = OPERATION_CLASSES.toSorted(writesFirst);
const ALIKE_SHARE = 0.9;

interface ServedRun {
  /** The members at the start, which are those that a threshold can name. */
  readonly members: readonly string[];
  readonly places: ReadonlyMap<string, Place>;
  readonly periods: Periods;
  readonly timeline: Timeline;
  readonly disabled: DisabledMembers;
  /** The longest that a healthy failover takes. */
  readonly failoverNs: number;
}

export function stallsOf(run: ServedRun): readonly Stall[] {
  const stalls = run.members.flatMap((member) => {
    const own = CLASSES.flatMap((what) => stallsThrough(member, what, run));
    const longestNs = Math.max(...own.map(({ unexplainedNs }) => unexplainedNs));
    const { what } = own.find(({ unexplainedNs }) => unexplainedNs >= ALIKE_SHARE * longestNs) ?? {};
    return worstFirst(own.filter((stall) => stall.what === what)).slice(0, 1);
  });
  return worstFirst(stalls);
}

function worstFirst(stalls: readonly Stall[]): readonly Stall[] {
  return stalls.toSorted((a, b) => b.unexplainedNs - a.unexplainedNs);
}

function stallsThrough(member: string, what: OperationClass, run: ServedRun): readonly Stall[] {
  const { places, periods, disabled, failoverNs } = run;
  const excused = disabled.timeOf(member);
  // A stall reaches the middle of the time between two faults, which the outages that those faults cause do not.
  let wanted = excused
    .gapsIn({ startNs: -Infinity, endNs: Infinity })
    .map(({ startNs, endNs }) => ({ startNs: startNs + failoverNs / 2, endNs: endNs - failoverNs / 2 }))
    .filter(({ startNs, endNs }) => startNs < endNs);
  const stalls: Stall[] = [];
  for (let i = 0; i < OUTAGES_MAX; i++) {
    const outage = places.get(member)?.outage(what, wanted, periods) ?? null;
    if (outage === null || lengthOf([outage]) < failoverNs) break;
    for (const part of excused.gapsIn(outage).filter((gap) => isStall(gap, member, what, run))) {
      const lengths = { durationNs: lengthOf([outage]), unexplainedNs: lengthOf([part]) };
      stalls.push({ member, what, ...lengths, ...mainInterval(part, periods.intervals) });
    }
    wanted = wanted.flatMap((span) => new SpanSet([outage]).gapsIn(span));
  }
  return stalls;
}

function isStall(span: Span, member: string, what: OperationClass, run: ServedRun): boolean {
  const { members, places, periods, timeline, failoverNs } = run;
  const lengthNs = lengthOf([span]);
  if (lengthNs < failoverNs) return false;
  const buckets = timeline.buckets.filter((one) => overlapNs(one, { ...span, startNs: span.startNs + RETURN_NS }) > 0);
  const index = timeline.members.indexOf(member);
  // At a low rate, a gap without a failed or slow request is only the pause between two of them.
  const hasSuffered = buckets.some(({ members: { [index]: own } }) => {
    return own !== undefined && (own.errors > 0 || (own.p99Ns ?? 0) >= RETURN_NS);
  });
  const hasServed = (peer: string): boolean => {
    const at = timeline.members.indexOf(peer);
    if (peer === member || !buckets.some(({ completed }) => completed?.successes?.[what]?.[at]?.ok)) return false;
    const outage = places.get(peer)?.outage(what, [span], periods) ?? null;
    const sharedNs = outage === null ? 0 : overlapNs(outage, span);
    return lengthNs - sharedNs >= failoverNs && lengthNs >= FACTOR * sharedNs;
  };
  return hasSuffered && members.some(hasServed);
}

/** The requests to the members that were disabled for only a part of `spans`, in the rest of that time. */
export function whileAbleIn(
  spans: readonly Span[],
  { timeline, disabled, failoverNs }: Pick<ServedRun, "timeline" | "disabled" | "failoverNs">,
): Pick<NamedIntervalSummary, "whileAble"> {
  const time = new SpanSet(spans);
  const whileAble = disabled.in(spans).flatMap((member) => {
    // A request that was sent just before a fault fails with it, and the member needs some time to return.
    const excused = new SpanSet(
      disabled
        .timeOf(member)
        .spans.map(({ startNs, endNs }) => ({ startNs: startNs - RETURN_NS, endNs: endNs + failoverNs })),
    );
    const buckets = timeline.buckets.filter((bucket) => time.freeNs(bucket) === 0 && !excused.overlaps(bucket));
    const own = buckets.flatMap(({ members }) => members[timeline.members.indexOf(member)] ?? []);
    const [ok, errors] = [sum(own.map((one) => one.ok)), sum(own.map((one) => one.errors))];
    return ok + errors === 0 ? [] : { member, ok, errors, durationNs: lengthOf(buckets) };
  });
  return whileAble.length === 0 ? {} : { whileAble };
}
