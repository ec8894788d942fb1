/** Decides which members share a line in the panels of a run's page. */

import type { Span } from "../../../metrics/intervals.ts";
import { membersAfter } from "../../../model/membership.ts";
import type { StoredRun } from "../../../model/stored-run.ts";
import { type LegendKey, seriesColour } from "../../plot/model.ts";
import { ALL_OF } from "../../service/baseline.ts";
import type { FaultPeriod } from "../../service/periods.ts";
import { groupName } from "../../text/groups.ts";

const WORSE_COLOURS = ["var(--fault)", "var(--series-1)"] as const;
const BEST_COLOUR = "var(--heat)";
const BEST = "best";
const ALL_MEMBERS = "all members";

export interface MemberGroup extends LegendKey {
  readonly members: readonly string[];
}

/** When each member took the load, if a fault added or removed it. Any other member took it throughout. */
export function loadedSpans(events: StoredRun["events"]): ReadonlyMap<string, Span> {
  const spans = new Map<string, Span>();
  const spanOf = (member: string): Span => spans.get(member) ?? { startNs: -Infinity, endNs: Infinity };
  for (const event of events) {
    // A new member gets load at once, unless it was drained before it was added. It then waits for its promotion.
    if (event.kind === "member-added")
      spans.set(event.member, { startNs: spans.has(event.member) ? Infinity : event.atNs, endNs: Infinity });
    for (const voter of membersAfter([], event))
      spans.set(voter, { startNs: Math.min(spans.get(voter)?.startNs ?? Infinity, event.atNs), endNs: Infinity });
    if (event.kind === "member-removed" || (event.kind === "fault-stepped" && event.isDrained)) {
      const { startNs, endNs } = spanOf(event.member);
      spans.set(event.member, { startNs, endNs: Math.min(endNs, event.atNs) });
    }
  }
  return spans;
}

/**
 * Members share a line only if they served alike under all faults, because a line that pooled a member that is cut off
 * with one that has recovered would be true of neither.
 */
export function memberGroups({ charted }: StoredRun, periods: readonly FaultPeriod[]): readonly MemberGroup[] {
  const all = [...new Set([...charted.members, ...Object.keys(charted.buckets[0]?.watch ?? {})])];
  const divided = periods.filter(({ groups, isTransition }) => groups.length > 1 && !isTransition);
  const [first] = divided;
  if (first === undefined) return [{ label: ALL_MEMBERS, colour: BEST_COLOUR, members: all }];
  const isFixed = first.groups.every(({ members }) => members.every(({ side }) => side === null));
  if (isFixed && divided.every((period) => divisionOf(period) === divisionOf(first)))
    return first.groups.map((group, i) => ({
      label: groupName(group, first),
      colour: i === first.groups.length - 1 ? BEST_COLOUR : worseColour(i),
      members: group.members.flatMap(({ member }) => member ?? []),
    }));
  const alike = Map.groupBy(all, (name) => divided.map((period) => standingOf(name, period)).join());
  const isBest = (name: string): boolean => divided.every((period) => standingOf(name, period) === BEST);
  return [...alike.values()]
    .sort((a, b) => Number(a.every(isBest)) - Number(b.every(isBest)))
    .map((members, i) => ({
      label: ALL_OF.format(members),
      colour: members.every(isBest) ? BEST_COLOUR : worseColour(i),
      members,
    }));
}

function worseColour(i: number): string {
  return WORSE_COLOURS[i] ?? seriesColour(i);
}

/** Equal for members that served alike all through the period. Those that were hit in turn did not. */
function standingOf(name: string, { groups }: FaultPeriod): string {
  const ranks = groups.flatMap(({ members }, i) => (members.some(({ member }) => member === name) ? i : []));
  if (ranks.length > 1) return `only ${name}`;
  return ranks[0] === groups.length - 1 ? BEST : ranks.join();
}

function divisionOf({ groups }: FaultPeriod): string {
  return JSON.stringify(groups.map(({ members }) => members.map(({ member, side }) => [member, side])));
}
