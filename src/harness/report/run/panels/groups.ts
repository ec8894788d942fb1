/** Decides which members share a line in the panels of a run's page. */

import { isHitIn, type Span, splitIntoIntervals, timedPhases } from "../../../metrics/intervals.ts";
import { REJOINING_NS } from "../../../metrics/splits.ts";
import type { Side } from "../../../model/sides.ts";
import type { StoredRun } from "../../../model/stored-run.ts";
import type { LegendKey } from "../../plot/model.ts";
import { sideLabel } from "../../text/sides.ts";

const COLOURS: Readonly<Record<Side, string>> = { hit: "var(--fault)", others: "var(--heat)" };

export interface MemberGroup extends LegendKey {
  readonly membersIn: (span: Span) => readonly string[];
}

/**
 * The two sides, or all members if no fault had sides. If the faults hit different members in turn, a member is on the
 * hit side until it has rejoined, so that its backlog does not show among the others.
 */
export function memberGroups({ plan, events, samples, charted }: StoredRun): readonly MemberGroup[] {
  const sides = samples.overview?.sides;
  if (sides === undefined) return [{ label: "all members", colour: COLOURS.others, membersIn: () => charted.members }];
  const placed = sides.flatMap(({ members }) => members);
  const all = [...new Set(placed)];
  const intervals = splitIntoIntervals(timedPhases(plan.phases, events, samples.durationNs), events, all);
  const sidesIn = ({ startNs, endNs }: Span): Readonly<Record<Side, readonly string[]>> => {
    const recent = intervals.filter((one) => one.startNs < endNs && one.endNs + REJOINING_NS > startNs);
    const hit = all.filter((member) => recent.some((interval) => isHitIn(interval, member)));
    const serving = recent.at(-1)?.split?.others ?? all;
    return { hit, others: serving.filter((member) => !hit.includes(member)) };
  };
  const areFixed = all.length === placed.length;
  return sides.map(({ name, members }) => ({
    label: sideLabel(name, sides),
    colour: COLOURS[name],
    membersIn: (span) => (areFixed ? members : sidesIn(span)[name]),
  }));
}
