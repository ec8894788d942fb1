/** Finds the longest time that a member took to catch up after a heal, from a run's `caught-up` events. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { sum } from "../../base/sum.ts";
import type { CatchUp } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { Availability } from "../policy/availability.ts";
import { absencesOf } from "./disabled.ts";
import type { Span } from "./intervals.ts";
import { type Heal, type Obstacles, obstaclesOf } from "./obstacles.ts";
import { SpanSet } from "./span-set.ts";

/** The members' positions are polled, so it takes up to this long to see that one has caught up. */
const RESOLUTION_NS = 1e9;

/** The time from a heal until the member had caught up, was lost, or the load ended. */
interface Lag extends Span {
  readonly member: string;
  readonly heals: readonly Heal[];
  readonly hasEnded: boolean;
}

/**
 * The time in which another fault held the member back does not count. Undefined if no member was ever seen to catch
 * up, as in a store that does not report its position. `endNs` is when the load ended.
 */
export function catchUpOf(members: readonly string[], events: readonly RunEvent[], endNs: number): CatchUp | undefined {
  if (!events.some(({ kind }) => kind === "caught-up")) return undefined;
  const during = events.filter(({ atNs }) => atNs < endNs);
  const parts = obstaclesOf(members, during);
  const delays = new Set(events.flatMap((one) => (one.kind === "fault-injected" && onlySlows(one) ? one.fault : [])));
  const { lags, away } = lagsOf(members, during, endNs);
  const absences = new Map(members.map((member) => [member, new SpanSet(absencesOf(member, during))]));
  const measured = lags.map((lag) => ({ ...lag, ...unhinderedIn(lag, parts, absences.get(lag.member)) }));
  const [longest] = measured.toSorted((a, b) => b.durationNs - a.durationNs);
  if (longest === undefined || longest.durationNs === 0) return undefined;
  // A delay that ends with the load leaves no time to see that no member is behind.
  const mayBeBehind = ({ hasEnded, heals, durationNs }: (typeof measured)[number]): boolean =>
    !hasEnded && (durationNs > RESOLUTION_NS || heals.some(({ fault }) => !delays.has(fault)));
  const stillBehind = [longest, ...measured].find(mayBeBehind)?.member ?? away[0];
  const { durationNs, member, heal, hasEnded } = longest;
  return {
    durationNs,
    member,
    fault: heal.fault,
    silenceNs: heal.silenceNs ?? 0,
    ...(stillBehind !== undefined && { stillBehind }),
    ...(stillBehind === member && hasEnded && { hasEnded }),
  };
}

function onlySlows({ onlyDelays, consequence = {} }: Extract<RunEvent, { kind: "fault-injected" }>): boolean {
  return onlyDelays === true || (consequence.impaired !== undefined && consequence.members === undefined);
}

/** `away` are the members that were down or cut off at the end, so that their catching up was not seen either. */
function lagsOf(
  members: readonly string[],
  events: readonly RunEvent[],
  endNs: number,
): { readonly lags: readonly Lag[]; readonly away: readonly string[] } {
  const availability = new Availability(members);
  const open = new Map<string, Heal[]>();
  const lags: Lag[] = [];
  const close = (member: string, heals: readonly Heal[], atNs: number, hasEnded: boolean): void => {
    lags.push({ member, heals, startNs: (heals[0] as Heal).atNs, endNs: atNs, hasEnded });
    open.delete(member);
  };
  for (const event of events) {
    availability.advance(event);
    const { behind, lostNs } = availability;
    if (event.kind === "fault-healed") for (const member of behind) getOrAdd(open, member, () => []).push(event);
    for (const [member, heals] of open)
      if (!behind.includes(member)) close(member, heals, event.atNs, !lostNs.has(member));
  }
  for (const [member, heals] of open) close(member, heals, endNs, false);
  const takenOut = availability.takenOut.filter((member) => members.includes(member));
  return { lags, away: [...availability.lostNs.keys(), ...takenOut] };
}

/** How much of the lag no fault explains, and the heal with which that time began. */
function unhinderedIn(
  lag: Lag,
  parts: readonly Obstacles[],
  absent = new SpanSet([]),
): { readonly durationNs: number; readonly heal: Heal } {
  const from = partitionPoint(parts, ({ endNs }) => endNs <= lag.startNs);
  const to = partitionPoint(parts, ({ startNs }) => startNs < lag.endNs);
  // A fault that may hold the member back has not done so if the member caught up in spite of it.
  const free = parts
    .slice(from, to)
    .filter(({ held }) => !held.includes(lag.member))
    .filter(({ isUncertain, endNs }) => !isUncertain || (lag.hasEnded && lag.endNs <= endNs));
  const sinceNs = free[0]?.startNs ?? lag.startNs;
  return {
    durationNs: sum(free.map(({ startNs, endNs }) => absent.freeNs({ startNs, endNs: Math.min(endNs, lag.endNs) }))),
    heal: lag.heals.findLast(({ atNs }) => atNs <= sinceNs) as Heal,
  };
}
