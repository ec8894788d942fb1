/** Phases that alternate in slices, so that warm-up and drift of the host affect them all alike. */
import type { Phase } from "./plan.ts";

/** With fewer rounds, the signed-rank test cannot bound a 95 % confidence interval. */
export const SLICES_MIN = 6;
export const SLICES_MAX = 50;

/** Phases that run together: consecutive ones with the same number of `slices`, or a single one without slices. */
export type PhaseGroup = readonly [Phase, ...Phase[]];

export function phaseGroups(phases: readonly Phase[]): readonly PhaseGroup[] {
  const groups: [Phase, ...Phase[]][] = [];
  for (const phase of phases) {
    const last = groups.at(-1);
    if (phase.slices !== undefined && phase.slices === last?.[0].slices) last.push(phase);
    else groups.push([phase]);
  }
  return groups;
}

/** The planned duration of all the group's phases together, in milliseconds. */
export function groupDurationMs(group: PhaseGroup): number {
  return group.reduce((sum, { durationMs }) => sum + durationMs, 0);
}
