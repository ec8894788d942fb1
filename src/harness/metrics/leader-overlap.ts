/** Finds the longest time in which two members both reported that they led, from the readings of their /metrics. */
import type { LeaderOverlap } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { faultSpans } from "../model/fault-spans.ts";
import type { MemberSamples, ServerSamples } from "../model/server.ts";
import { absencesOf } from "./disabled.ts";
import { type Interval, lengthOf, mainInterval, type Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/** Readings that are further apart could hide an overlap that matters. */
const READINGS_APART_MAX_NS = 6e9;

interface Claim extends Span {
  readonly member: string;
}

/** Undefined unless every member has reported its role, because any one of them could be the second leader. */
export function leaderOverlapOf(
  { members }: ServerSamples,
  events: readonly RunEvent[],
  intervals: readonly Interval[],
): LeaderOverlap | undefined {
  const hasRole = ({ metrics }: MemberSamples): boolean => metrics.some(({ role }) => role !== undefined);
  if (members.length === 0 || !members.every(hasRole)) return undefined;
  const measured = new SpanSet(intervals);
  const claims = members.flatMap((samples) => claimsOf(samples, events)).sort((a, b) => a.startNs - b.startNs);
  let longest: LeaderOverlap = { durationNs: 0, members: [] };
  for (const [i, first] of claims.entries())
    for (const second of claims.slice(i + 1)) {
      if (second.startNs >= first.endNs) break;
      const span = { startNs: second.startNs, endNs: Math.min(first.endNs, second.endNs) };
      const durationNs = lengthOf([span]);
      if (durationNs > longest.durationNs && measured.overlaps(span))
        longest = { durationNs, members: [first.member, second.member], ...mainInterval(span, intervals) };
    }
  const isCoarse = members.some((samples) => mayHideClaim(samples, events, intervals.at(-1)?.endNs ?? 0));
  return { ...longest, ...(isCoarse && { isCoarse }) };
}

/** A long run merges its readings, and a leader that hangs may not serve its /metrics. */
function mayHideClaim({ member, metrics }: MemberSamples, events: readonly RunEvent[], endNs: number): boolean {
  const pausing = events.flatMap((event) => (event.kind === "fault-injected" && event.pauses ? event.fault : []));
  const pauses = faultSpans(events)
    .filter(({ name, members }) => pausing.includes(name) && members.includes(member))
    .map(({ fromNs, toNs }) => ({ startNs: fromNs, endNs: toNs ?? Infinity }));
  const stopped = new SpanSet([...pauses, ...absencesOf(member, events)]);
  return metrics.some((reading, i) => {
    if (lengthOf([reading]) > READINGS_APART_MAX_NS) return true;
    const gap = { startNs: reading.endNs, endNs: metrics[i + 1]?.startNs ?? endNs };
    return reading.role === "leader" && stopped.freeNs(gap) > READINGS_APART_MAX_NS;
  });
}

/**
 * A claim lasts from its first reading to its last. A gap in the readings ends it, since a paused member claims
 * nothing. So does the member's next election, which shows that it had lost its office between two readings.
 */
function claimsOf({ member, metrics }: MemberSamples, events: readonly RunEvent[]): readonly Claim[] {
  const electedNs = events.flatMap((event) => (event.kind === "leader" && event.member === member ? event.atNs : []));
  const continued = metrics.filter(({ role, startNs, endNs }, i) => {
    const previous = metrics[i - 1];
    if (role !== "leader" || previous?.role !== "leader" || previous.endNs !== startNs) return false;
    return !electedNs.some((atNs) => atNs > startNs && atNs <= endNs);
  });
  return new SpanSet(continued).spans.map((span) => ({ ...span, member }));
}
