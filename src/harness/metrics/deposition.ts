/** Finds the leaders that lost their office although the faults hit only other members, as when one rejoins. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { Deposition } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { longestFailoverNs } from "../model/failover.ts";
import { RECOVERY_ELECTIONS } from "../model/plan.ts";
import { absencesOf, type DisabledMembers } from "./disabled.ts";
import type { Interval, Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/** A fault, and the time after its heal in which it may still cause an election. */
interface Reach extends Span {
  readonly members: readonly string[];
}

/** `events` must be sorted by time. An election beyond the reach of all faults is one "without a fault" instead. */
export function depositionOf(
  events: readonly RunEvent[],
  intervals: readonly Interval[],
  disabled: DisabledMembers,
  electionTimeoutNs: number,
): Deposition | undefined {
  const recoveryNs = RECOVERY_ELECTIONS * electionTimeoutNs;
  const reachesAt = sweepOf(reachesOf(events, recoveryNs));
  const absences = new Map<string, SpanSet>();
  const leaders = events.filter((event) => event.kind === "leader");
  const depositions = leaders.flatMap(({ member, atNs: electedNs }, i) => {
    const atNs = leaders[i + 1]?.atNs ?? Infinity;
    const interval = intervals[partitionPoint(intervals, ({ startNs }) => startNs <= atNs) - 1];
    // The election may outlast the load.
    if (interval === undefined || atNs >= interval.endNs + recoveryNs) return [];
    const causes = reachesAt(atNs);
    // A fault that names no member acts on the whole cluster.
    const hits = causes.filter(({ members }) => members.length === 0 || members.includes(member));
    if (hits.length === causes.length) return [];
    // A fault on the leader has no part in an election that comes more than a failover after its heal.
    if (hits.some(({ endNs }) => atNs < endNs - recoveryNs + longestFailoverNs(electionTimeoutNs))) return [];
    // A leader that the faults leave without a quorum must step down.
    const sinceNs = Math.max(electedNs, Math.min(...causes.map(({ startNs }) => startNs)));
    if (disabled.in([{ startNs: sinceNs, endNs: atNs }]).includes(member)) return [];
    // A leader that is stopped gracefully hands over before it exits.
    const office = { startNs: electedNs, endNs: atNs + electionTimeoutNs };
    if (getOrAdd(absences, member, () => new SpanSet(absencesOf(member, events))).sharedNs(office) > 0) return [];
    return { member, interval: interval.name };
  });
  return depositions[0] && { ...depositions[0], count: depositions.length };
}

/** Returns a function that gives the reaches that contain an instant. The instants must not decrease. */
function sweepOf(reaches: readonly Reach[]): (atNs: number) => readonly Reach[] {
  const sorted = reaches.toSorted((a, b) => a.startNs - b.startNs);
  let current: readonly Reach[] = [];
  let begun = 0;
  return (atNs) => {
    const earlier = begun;
    begun = partitionPoint(sorted, ({ startNs }) => startNs <= atNs);
    current = [...current, ...sorted.slice(earlier, begun)].filter(({ endNs }) => atNs < endNs);
    return current;
  };
}

function reachesOf(events: readonly RunEvent[], recoveryNs: number): readonly Reach[] {
  const active = new Map<string, Reach>();
  const healed: Reach[] = [];
  for (const event of events) {
    if (event.kind === "fault-injected")
      active.set(event.fault, { startNs: event.atNs, endNs: Infinity, members: event.members });
    if (event.kind !== "fault-healed") continue;
    const reach = active.get(event.fault);
    if (reach !== undefined) healed.push({ ...reach, endNs: event.atNs + (event.silenceNs ?? 0) + recoveryNs });
    active.delete(event.fault);
  }
  return [...healed, ...active.values()];
}
