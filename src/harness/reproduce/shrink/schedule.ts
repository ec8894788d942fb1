/** Removes or repeats a plan's faults, and keeps their generated names and `after` references consistent. */
import { type MaybeNamed, withNames } from "../../model/fault-names.ts";
import type { Phase, Plan, PlannedFault } from "../../model/plan.ts";

/**
 * Keeps only these faults, and regenerates names that were generated. A fault that followed a removed one keeps its
 * start time.
 */
export function withFaults(plan: Plan, faults: readonly PlannedFault[]): Plan {
  const gone = plan.faults.filter((fault) => !faults.includes(fault));
  const ownNames = withNames(plan.faults.map(unnamed), plan.phases).map(({ name }) => name);
  const chosen = plan.faults.map(({ name }) => name).filter((name, i) => name !== ownNames[i]);
  const kept = faults.map((fault) => withoutDependencyOn(gone, fault));
  return { ...plan, faults: renamed(kept, plan.phases, chosen) };
}

/** Repeats each phase that has faults, together with its faults. If the plan has no faults, every phase is repeated. */
export function repeated(plan: Plan, times: number): Plan {
  const isRepeated = ({ name }: Phase): boolean =>
    plan.faults.length === 0 || plan.faults.some(({ phase }) => phase === name);
  const nameOf = (name: string, time: number): string => (time === 1 ? name : `${name.slice(0, 55)} ${time}`);
  const each = Array.from({ length: times }, (_, i) => i + 1);
  const phases = plan.phases.flatMap((phase) =>
    isRepeated(phase) ? each.map((time) => ({ ...phase, name: nameOf(phase.name, time) })) : [phase],
  );
  const faults = each.flatMap((time) => plan.faults.map((fault) => ({ ...fault, phase: nameOf(fault.phase, time) })));
  return { ...plan, phases, faults: renamed(faults, phases, []) };
}

function withoutDependencyOn(gone: readonly PlannedFault[], fault: PlannedFault): PlannedFault {
  const { after, ...rest } = fault;
  const earlier = gone.find(({ name }) => name === after);
  if (earlier === undefined) return fault;
  const atMs = earlier.atMs + earlier.durationMs + fault.atMs;
  return withoutDependencyOn(gone, { ...rest, atMs, ...(earlier.after === undefined ? {} : { after: earlier.after }) });
}

/**
 * Regenerates every name that is not in `chosen`. Old names need only be unique per phase, because `after` never refers
 * to another phase.
 */
function renamed(
  faults: readonly PlannedFault[],
  phases: readonly Phase[],
  chosen: readonly string[],
): readonly PlannedFault[] {
  const named = withNames(
    faults.map((fault) => (chosen.includes(fault.name) ? fault : unnamed(fault))),
    phases,
  );
  return named.map((fault) => {
    const earlier = named[faults.findIndex(({ name, phase }) => name === fault.after && phase === fault.phase)];
    return earlier === undefined ? fault : { ...fault, after: earlier.name };
  });
}

function unnamed({ name: _, ...fault }: PlannedFault): MaybeNamed {
  return fault;
}
