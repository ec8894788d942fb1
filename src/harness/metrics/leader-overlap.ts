/** Finds the longest time in which two members both reported that they led, from the readings of their /metrics. */
import type { LeaderOverlap } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { faultSpans } from "../model/fault-spans.ts";
import type { Leadership, MemberSamples, MetricsSample, ServerSamples } from "../model/server.ts";
import { absencesOf } from "./disabled.ts";
import { type Interval, lengthOf, mainInterval, type Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/** Readings that are further apart could hide an overlap that matters. */
const READINGS_APART_MAX_NS = 6e9;
/** A member that is elected again had lost its office since its previous reading, which is at most this old. */
const REELECTION_NS = 3e9;
const LEADERSHIPS_MAX = 10_000;

/** Reduces one member's readings to the times in which it led, before a long run merges them. */
export class Leaderships {
  readonly #all: Leadership[] = [];

  /** Empty if there are too many. */
  get all(): readonly Leadership[] {
    return this.#all.length > LEADERSHIPS_MAX ? [] : this.#all;
  }

  /** A gap in the readings ends a leadership, since a paused member claims nothing. */
  add(reading: MetricsSample): void {
    if (this.#all.length > LEADERSHIPS_MAX) return;
    const { role, startNs, endNs } = reading;
    const open = this.#all.at(-1)?.nextNs === undefined ? this.#all.pop() : undefined;
    const continues = role === "leader" && open?.endNs === startNs && lengthOf([reading]) <= READINGS_APART_MAX_NS;
    if (open !== undefined) this.#all.push(continues ? { ...open, endNs } : { ...open, nextNs: endNs });
    if (role === "leader" && !continues) this.#all.push({ startNs: endNs, endNs });
  }
}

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
    for (let next = i + 1; next < claims.length; next++) {
      const second = claims[next] as Claim;
      if (second.startNs >= first.endNs) break;
      const span = { startNs: second.startNs, endNs: Math.min(first.endNs, second.endNs) };
      const durationNs = lengthOf([span]);
      if (durationNs > longest.durationNs && measured.overlaps(span))
        longest = { durationNs, members: [first.member, second.member], ...mainInterval(span, intervals) };
    }
  const isCoarse = members.some((samples) => mayHideClaim(samples, events, intervals.at(-1)?.endNs ?? 0));
  return { ...longest, ...(isCoarse && { isCoarse }) };
}

function leadershipsOf({ leaderships, metrics }: MemberSamples): readonly Leadership[] {
  if (leaderships !== undefined) return leaderships;
  const derived = new Leaderships();
  for (const reading of metrics) derived.add(reading);
  return derived.all;
}

/** A leader that hangs may not serve its /metrics. */
function mayHideClaim(samples: MemberSamples, events: readonly RunEvent[], runEndNs: number): boolean {
  const { member } = samples;
  const pausing = new Set(
    events.flatMap((event) => (event.kind === "fault-injected" && event.pauses ? event.fault : [])),
  );
  const pauses = faultSpans(events)
    .filter(({ name, members }) => pausing.has(name) && members.includes(member))
    .map(({ fromNs, toNs }) => ({ startNs: fromNs, endNs: toNs ?? Infinity }));
  const stopped = new SpanSet([...pauses, ...absencesOf(member, events)]);
  return leadershipsOf(samples).some(
    ({ endNs, nextNs = runEndNs }) => stopped.freeNs({ startNs: endNs, endNs: nextNs }) > READINGS_APART_MAX_NS,
  );
}

/** A member's next election ends its claim, because it shows that it had lost its office between two readings. */
function claimsOf(samples: MemberSamples, events: readonly RunEvent[]): readonly Claim[] {
  const { member } = samples;
  const electedNs = events.flatMap((event) => (event.kind === "leader" && event.member === member ? event.atNs : []));
  const deposed = new SpanSet(electedNs.map((atNs) => ({ startNs: atNs - REELECTION_NS, endNs: atNs })));
  return leadershipsOf(samples).flatMap((span) => deposed.gapsIn(span).map((part) => ({ ...part, member })));
}
