/** Decides which members share a line in the panels of a run's page. */

import { partitionPoint } from "../../../../base/partition-point.ts";
import { type Interval, type Span, sideIn, splitIntoIntervals, timedPhases } from "../../../metrics/intervals.ts";
import { REJOINING_NS } from "../../../metrics/splits.ts";
import { membersAfter } from "../../../model/membership.ts";
import type { StoredRun } from "../../../model/stored-run.ts";
import { type LegendKey, seriesColour } from "../../plot/model.ts";
import type { MemberService } from "../../service/members.ts";
import type { FaultPeriod } from "../../service/periods.ts";
import { groupName } from "../../text/groups.ts";
import { SIDE_NAMES } from "../../text/sides.ts";

const WORSE_COLOURS = ["var(--fault)", "var(--series-1)"] as const;
const BEST_COLOUR = "var(--heat)";
const ALL_MEMBERS = "all members";
const WORSE_MEMBERS = "whichever members served worse";

export interface MemberGroup extends LegendKey {
  readonly membersIn: (span: Span) => readonly string[];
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
 * The groups of members that served alike, if the faults divided them in only one way. Otherwise one line has whichever
 * members fared worst at the time. A member stays on it until it has rejoined, so that its backlog does not show among
 * the others.
 */
export function memberGroups(run: StoredRun, periods: readonly FaultPeriod[]): readonly MemberGroup[] {
  const { plan, events, samples, charted } = run;
  const all = [...new Set([...charted.members, ...Object.keys(charted.buckets[0]?.watch ?? {})])];
  const divided = periods.filter(({ groups, isTransition }) => groups.length > 1 && !isTransition);
  const [first] = divided;
  if (first === undefined) return [{ label: ALL_MEMBERS, colour: BEST_COLOUR, membersIn: () => all }];
  const isFixed = first.groups.every(({ members }) => members.every(({ side }) => side === null));
  if (isFixed && divided.every((period) => divisionOf(period) === divisionOf(first)))
    return first.groups.map((group, i) => ({
      label: groupName(group, first),
      colour: i === first.groups.length - 1 ? BEST_COLOUR : (WORSE_COLOURS[i] ?? seriesColour(i)),
      membersIn: () => group.members.flatMap(({ member }) => member ?? []),
    }));
  const timed = timedPhases(plan.phases, events, samples.durationNs);
  const intervals = splitIntoIntervals(timed, events, samples.initialMembers ?? all);
  const worseByName = new Map(periods.map((period) => [period.summary.name, worseMembersOf(period)]));
  const worseIn = ({ startNs, endNs }: Span): readonly string[] => {
    const recent = intervals.slice(
      partitionPoint(intervals, (one) => one.endNs + REJOINING_NS <= startNs),
      partitionPoint(intervals, (one) => one.startNs < endNs),
    );
    const isWorse = (name: string, interval: Interval): boolean =>
      (worseByName.get(interval.name) ?? []).some(
        ({ member, side }) => member === name && (side === null || side === sideIn(interval, name)),
      );
    return all.filter((name) => recent.some((interval) => isWorse(name, interval)));
  };
  const othersIn = (span: Span): readonly string[] => [...new Set(all).difference(new Set(worseIn(span)))];
  return [
    { label: WORSE_MEMBERS, colour: WORSE_COLOURS[0], membersIn: worseIn },
    { label: SIDE_NAMES.others, colour: BEST_COLOUR, membersIn: othersIn },
  ];
}

function divisionOf({ groups }: FaultPeriod): string {
  return JSON.stringify(groups.map(({ members }) => members.map(({ member, side }) => [member, side])));
}

/** All but those that fared best, and those too if they stopped serving something. */
function worseMembersOf({ groups }: FaultPeriod): readonly MemberService[] {
  return groups.flatMap(({ members, stopped }, i) => (i < groups.length - 1 || stopped.length > 0 ? members : []));
}
