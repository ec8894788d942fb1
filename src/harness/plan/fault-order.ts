/** The order in which a plan's faults begin, as far as the plan determines it. */
import { sum } from "../../base/sum.ts";
import { occurrencesOf, type Plan, type PlannedFault } from "../model/plan.ts";

/**
 * The faults that `isWanted` accepts, by phase, and within a phase by their planned start. If one of them waits for an
 * event, the times do not decide, and the faults of that phase stay as they are listed.
 */
export function inOrderOfStart(
  { faults, phases }: Pick<Plan, "faults" | "phases">,
  isWanted: (planned: PlannedFault) => boolean,
): readonly PlannedFault[] {
  return phases.flatMap(({ name }) => {
    const listed = faults.filter((planned) => planned.phase === name && isWanted(planned));
    const startsMs = new Map(listed.map((planned) => [planned, plannedStartMs(planned, faults)]));
    if ([...startsMs.values()].includes(null)) return listed;
    return listed.toSorted((a, b) => (startsMs.get(a) as number) - (startsMs.get(b) as number));
  });
}

/** Whether the plan has `later` begin, at least in its last repetition, when `earlier` has ended. */
export function beginsAfter(
  later: PlannedFault,
  earlier: PlannedFault,
  { faults, phases }: Pick<Plan, "faults" | "phases">,
): boolean {
  const own = phases.findIndex(({ name }) => name === later.phase);
  const other = phases.findIndex(({ name }) => name === earlier.phase);
  const phase = phases[own];
  if (phase === undefined || other < 0) return false;
  if (own !== other) return own > other;
  if (awaitedBy(later, faults).includes(earlier)) return true;
  const [startMs, earlierMs] = [plannedStartMs(later, faults), plannedStartMs(earlier, faults)];
  if (startMs === null || earlierMs === null) return false;
  const lastMs = startMs + (occurrencesOf(later, phase.durationMs) - 1) * (later.everyMs ?? 0);
  return lastMs >= earlierMs + earlier.durationMs;
}

/** The faults that must heal before this one begins, the nearest first. In an invalid plan, they form a cycle. */
function awaitedBy(planned: PlannedFault, faults: readonly PlannedFault[]): readonly PlannedFault[] {
  const chain = new Set([planned]);
  for (const { after } of chain) {
    const earlier = faults.find(({ name }) => name === after);
    if (earlier !== undefined) chain.add(earlier);
  }
  return [...chain].slice(1);
}

/** The time from the start of the phase. Null if the fault waits for an event or, in an invalid plan, for itself. */
function plannedStartMs(planned: PlannedFault, faults: readonly PlannedFault[]): number | null {
  const awaited = awaitedBy(planned, faults);
  if ((awaited.at(-1) ?? planned).after !== undefined) return null;
  return planned.atMs + sum(awaited.map(({ atMs, durationMs }) => atMs + durationMs));
}
