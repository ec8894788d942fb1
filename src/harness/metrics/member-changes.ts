/** Finds the members that were not in the cluster, not yet back in it, or lost to it, for a part of an interval. */
import { partitionPoint } from "../../base/partition-point.ts";
import type { MembershipChange, RunEvent } from "../model/events.ts";
import { OPERATION_CLASSES } from "../model/operations.ts";
import { outsideKills } from "../model/outside-kills.ts";
import type { NamedIntervalSummary } from "../model/samples.ts";
import { type Interval, isHitIn, isWithin, lengthOf } from "./intervals.ts";
import type { Division } from "./periods.ts";
import type { Place } from "./places.ts";
import { affectedBy, REJOINING_NS } from "./splits.ts";

type Changes = Pick<NamedIntervalSummary, "added" | "removed" | "crashed" | "killed" | "rejoining">;

type Change = MembershipChange & { readonly atNs: number };

/** From a member's exit to its next start. `endNs` is infinite if there was none. */
interface Downtime {
  readonly member: string;
  readonly startNs: number;
  readonly endNs: number;
}

/** Returns a function from the intervals of one name to their changes. `members` are those at the start of the run. */
export function memberChangesOf(
  members: readonly string[],
  events: readonly RunEvent[],
  division: Division,
  places: ReadonlyMap<string, Place>,
): (own: readonly Interval[]) => Changes {
  const { intervals } = division;
  const changes = events.flatMap((event) =>
    event.kind === "member-added" || event.kind === "member-removed" ? event : [],
  );
  const byMember = [...Map.groupBy(changes, ({ member }) => member).values()];
  // A member that is replaced under its own name has load throughout, like one that restarts.
  const additions = byMember.flatMap(([first]) => (first && !members.includes(first.member) ? first : []));
  const removals = byMember.flatMap((all) => all.slice(-1).filter(({ kind }) => kind === "member-removed"));
  const crashes = downtimesAfter(
    events.filter((event) => event.kind === "member-exited").filter(({ crashed }) => crashed),
    events,
  );
  const kills = downtimesAfter(outsideKills(events), events);
  const injections = Map.groupBy(
    events.filter((event) => event.kind === "fault-injected"),
    ({ fault }) => fault,
  );
  // A fault that repeats may hit other members each time.
  const hasHit = (fault: string, member: string, { startNs }: Interval): boolean => {
    const all = injections.get(fault) ?? [];
    const latest = all[partitionPoint(all, ({ atNs }) => atNs <= startNs) - 1];
    return latest !== undefined && affectedBy(latest).includes(member);
  };
  const rejoiningIn = (interval: Interval): readonly (readonly [string, string])[] =>
    intervals
      .slice(
        partitionPoint(intervals, ({ endNs }) => endNs + REJOINING_NS <= interval.startNs),
        partitionPoint(intervals, ({ startNs }) => startNs < interval.startNs),
      )
      .flatMap((earlier) => {
        const healed = earlier.faults.filter((fault) => !interval.faults.includes(fault));
        const freed = members.filter((member) => isHitIn(earlier, member) && !isHitIn(interval, member));
        return freed.flatMap((member) => {
          const after = healed.filter((fault) => hasHit(fault, member, earlier));
          return after.length === 0 ? [] : [[member, after.join("+")] as const];
        });
      });
  const isWorstLater = (member: string, own: readonly Interval[]): boolean => {
    const outages = OPERATION_CLASSES.flatMap((name) => places.get(member)?.outage(name, own, division) ?? []);
    const [worst] = outages.sort((a, b) => lengthOf([b]) - lengthOf([a]));
    if (worst === undefined) return false;
    return !own.some(({ startNs }) => worst.startNs < startNs + REJOINING_NS && worst.endNs > startNs);
  };
  // A member's errors and pauses are stated for all of the intervals together, so their cause must hold for each.
  const rejoiningInAll = (own: readonly Interval[]): NonNullable<Changes["rejoining"]> => {
    const [first = [], ...later] = own.map((interval) => new Map(rejoiningIn(interval)));
    return [...first].flatMap(([member, after]) =>
      later.every((one) => one.get(member) === after) && !isWorstLater(member, own) ? { member, after } : [],
    );
  };
  // The gap before a new member's first success may reach into the next interval.
  const isStillJoining = ({ member, atNs }: Change, { startNs }: Interval): boolean => {
    if (!isWithin(atNs, { startNs: startNs - REJOINING_NS, endNs: startNs })) return false;
    const since = intervals.filter(({ endNs }) => endNs > atNs && endNs <= startNs);
    return (places.get(member)?.sum(since).requests.completed ?? 0) === 0;
  };
  return (own) => {
    const namesOf = (
      all: readonly Change[],
      counts: (change: Change, interval: Interval) => boolean,
    ): readonly string[] =>
      all.flatMap((change) => (own.some((interval) => counts(change, interval)) ? change.member : []));
    const added = namesOf(additions, (change, one) => isWithin(change.atNs, one) || isStillJoining(change, one));
    const removed = namesOf(removals, ({ atNs }, one) => isWithin(atNs, one));
    const [crashed, killed] = [downAtEnd(crashes, own), downAtEnd(kills, own)];
    const rejoining = rejoiningInAll(own);
    return {
      ...(added.length > 0 && { added }),
      ...(removed.length > 0 && { removed }),
      ...(crashed.length > 0 && { crashed }),
      ...(killed.length > 0 && { killed }),
      ...(rejoining.length > 0 && { rejoining }),
    };
  };
}

function downtimesAfter(
  exits: readonly { readonly member: string; readonly atNs: number }[],
  events: readonly RunEvent[],
): readonly Downtime[] {
  const starts = events.filter((event) => event.kind === "member-started");
  return exits.map(({ member, atNs }) => {
    const restart = starts.find((start) => start.member === member && start.atNs > atNs);
    return { member, startNs: atNs, endNs: restart?.atNs ?? Infinity };
  });
}

/** The members that were still down when one of the intervals ended. */
function downAtEnd(downtimes: readonly Downtime[], intervals: readonly Interval[]): readonly string[] {
  const lasting = downtimes.filter((down) =>
    intervals.some(({ endNs }) => down.startNs < endNs && endNs <= down.endNs),
  );
  return [...new Set(lasting.map(({ member }) => member))];
}
