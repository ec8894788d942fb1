/** Lists how faults with `after` or `until` can fall among the others, since each names other intervals. */

import { sum } from "../../base/sum.ts";
import { OCCURRENCES_MAX, occurrencesOf, type Plan, type PlannedFault } from "../model/plan.ts";

export type Schedule = readonly PlannedFault[];

/** The number of schedules grows exponentially with the faults, so beyond this limit they are sampled. */
const SCHEDULES_MAX = 256;

/** The plan's faults at times that a run can give them. Empty if the plan fixes all times. */
export function possibleSchedules({ phases, faults }: Pick<Plan, "phases" | "faults">): readonly Schedule[] {
  const open = faults.filter(({ after, until }) => (after ?? until) !== undefined);
  if (open.length === 0) return [];
  const phaseMs = ({ phase }: PlannedFault): number => phases.find(({ name }) => name === phase)?.durationMs ?? 0;
  const occurrences = sum(faults.map((fault) => occurrencesOf(fault, phaseMs(fault))));
  const limit = Math.min(SCHEDULES_MAX, Math.ceil(OCCURRENCES_MAX / occurrences));
  let schedules: readonly Schedule[] = [faults.filter((fault) => !open.includes(fault))];
  for (const [index, fault] of open.entries()) {
    // Each step is half of the last, so that a fault fits between any two that were placed before it.
    const stepMs = 2 ** -(index + 1);
    const choices = schedules.flatMap((placed) =>
      timingsOf(fault, placed, phaseMs(fault), stepMs).map((timed) => ({ placed, timed })),
    );
    const stride = Math.ceil(choices.length / limit);
    schedules = choices.filter((_, i) => i % stride === 0).map(({ placed, timed }) => [...placed, timed]);
  }
  return schedules;
}

/** The fault with its open start or end just before and just after each other injection and heal of its phase. */
function timingsOf(fault: PlannedFault, placed: Schedule, phaseMs: number, stepMs: number): readonly PlannedFault[] {
  const others = placed.filter(({ phase }) => phase === fault.phase);
  const edges = new Set([phaseMs, ...others.flatMap(({ atMs, durationMs }) => [atMs, atMs + durationMs])]);
  const moments = [...edges].flatMap((edge) => [edge - stepMs, edge + stepMs]);
  const between = (fromMs: number, toMs: number): readonly number[] => [
    fromMs + stepMs,
    ...moments.filter((moment) => moment > fromMs && moment < toMs),
  ];
  const awaited = others.find(({ name }) => name === fault.after);
  const earliestMs = fault.atMs + (awaited === undefined ? 0 : awaited.atMs + awaited.durationMs);
  const latestMs = awaited === undefined ? phaseMs : earliestMs;
  const starts = fault.after === undefined ? [fault.atMs] : between(earliestMs, latestMs);
  return starts.flatMap((atMs) => {
    const latestEndMs = atMs + fault.durationMs;
    const earlyEnds = fault.until === undefined ? [] : between(atMs, latestEndMs);
    return [latestEndMs, ...earlyEnds].map((endMs) => ({ ...fault, atMs, durationMs: endMs - atMs }));
  });
}
