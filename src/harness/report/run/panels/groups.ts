/** Decides which members share a line in the panels of a run's page. */

import { partitionPoint } from "../../../../base/partition-point.ts";
import { type Interval, isHitIn, type Span, splitIntoIntervals, timedPhases } from "../../../metrics/intervals.ts";
import { REJOINING_NS } from "../../../metrics/splits.ts";
import { membersAfter } from "../../../model/membership.ts";
import type { Side } from "../../../model/sides.ts";
import type { StoredRun } from "../../../model/stored-run.ts";
import type { LegendKey } from "../../plot/model.ts";
import { hitName, SIDE_NAMES } from "../../text/sides.ts";

const COLOURS: Readonly<Record<Side, string>> = { hit: "var(--fault)", others: "var(--heat)" };
const ALL_MEMBERS = "all members";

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
 * The two sides, or all members if no fault had sides. If the faults hit different members in turn, a member is on the
 * hit side until it has rejoined, so that its backlog does not show among the others. During a fault without sides,
 * a third group of all members replaces both.
 */
export function memberGroups({ plan, events, samples, charted }: StoredRun): readonly MemberGroup[] {
  const sides = samples.overview?.sides;
  if (sides === undefined) return [{ label: ALL_MEMBERS, colour: COLOURS.others, membersIn: () => charted.members }];
  const placed = sides.flatMap(({ members }) => members);
  const all = [...new Set(placed)];
  const intervals = splitIntoIntervals(timedPhases(plan.phases, events, samples.durationNs), events, all);
  const recentIn = ({ startNs, endNs }: Span): readonly Interval[] =>
    intervals.slice(
      partitionPoint(intervals, (one) => one.endNs + REJOINING_NS <= startNs),
      partitionPoint(intervals, (one) => one.startNs < endNs),
    );
  const sidesIn = (span: Span): Readonly<Record<Side, readonly string[]>> => {
    const recent = recentIn(span);
    const hit = all.filter((member) => recent.some((interval) => isHitIn(interval, member)));
    const serving = recent.at(-1)?.split?.others ?? all;
    return { hit, others: serving.filter((member) => !hit.includes(member)) };
  };
  const areFixed = all.length === placed.length;
  const isPooled = (span: Span): boolean => lacksSides(recentIn(span));
  const faults = new Set(intervals.flatMap((one) => one.faults)).size;
  const ofSides = sides.map(({ name, members }) => ({
    label: name === "hit" ? hitName(sides, faults) : SIDE_NAMES[name],
    colour: COLOURS[name],
    membersIn: (span: Span) => {
      if (isPooled(span)) return [];
      return areFixed ? members : sidesIn(span)[name];
    },
  }));
  const isEverPooled = intervals.some(({ phase, endNs }) => phase.measured && isPooled({ startNs: endNs, endNs }));
  if (!isEverPooled) return ofSides;
  // The line takes one more point at each end, because a gap between it and the sides would read as an outage.
  const membersIn = (span: Span): readonly string[] => (withNeighbours(span).some(isPooled) ? all : []);
  return [...ofSides, { label: ALL_MEMBERS, colour: "var(--ink)", membersIn }];
}

/** Whether the latest fault hit all members or none. One that merely outlasts a partition lets its sides rejoin. */
function lacksSides(recent: readonly Interval[]): boolean {
  const latest = recent.findLast(({ faults }) => faults.length > 0);
  if (latest === undefined) return false;
  const withSides = recent.flatMap(({ split, faults }) => (split === undefined ? [] : faults));
  return latest.faults.some((fault) => !withSides.includes(fault));
}

function withNeighbours({ startNs, endNs }: Span): readonly Span[] {
  const lengthNs = endNs - startNs;
  return [-lengthNs, 0, lengthNs].map((shiftNs) => ({ startNs: startNs + shiftNs, endNs: endNs + shiftNs }));
}
