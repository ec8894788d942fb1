/** Decides which members share a line in the panels of a run's page. */

import { isWithin, splitIntoIntervals, timedPhases } from "../../../metrics/intervals.ts";
import type { Side } from "../../../model/sides.ts";
import type { StoredRun } from "../../../model/stored-run.ts";
import type { LegendKey } from "../../plot/model.ts";
import { sideLabel } from "../../text/sides.ts";

const COLOURS: Readonly<Record<Side, string>> = { hit: "var(--fault)", others: "var(--heat)" };

export interface MemberGroup extends LegendKey {
  readonly membersAt: (ns: number) => readonly string[];
}

/**
 * The two sides, or all members if no fault had sides. If the faults hit different members in turn, a member is on the
 * hit side only while it is hit.
 */
export function memberGroups({ plan, events, samples, charted }: StoredRun): readonly MemberGroup[] {
  const sides = samples.overview?.sides;
  if (sides === undefined) return [{ label: "all members", colour: COLOURS.others, membersAt: () => charted.members }];
  const placed = sides.flatMap(({ members }) => members);
  const all = [...new Set(placed)];
  const intervals = splitIntoIntervals(timedPhases(plan.phases, events, samples.durationNs), events, all);
  const sidesAt = (ns: number): Readonly<Record<Side, readonly string[]>> => {
    const { split, isAllHit } = intervals.find((interval) => isWithin(ns, interval)) ?? {};
    return split ?? (isAllHit ? { hit: all, others: [] } : { hit: [], others: all });
  };
  const areFixed = all.length === placed.length;
  return sides.map(({ name, members }) => ({
    label: sideLabel(name, sides),
    colour: COLOURS[name],
    membersAt: (ns) => (areFixed ? members : sidesAt(ns)[name]),
  }));
}
