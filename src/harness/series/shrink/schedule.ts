/** A plan with fewer of its faults, or with them more often. A fault that waits for another goes on waiting for the right one. */
import { type MaybeNamed, withNames } from "../../model/fault-names.ts";
import type { Phase, Plan, PlannedFault } from "../../model/plan.ts";

/** With only these faults, named as by themselves where they were. One that waited for a fault that is gone begins when it would have. */
export function withFaults(plan: Plan, faults: readonly PlannedFault[]): Plan {
  const gone = plan.faults.filter((fault) => !faults.includes(fault));
  const ownNames = withNames(plan.faults.map(unnamed), plan.phases).map(({ name }) => name);
  const chosen = plan.faults.map(({ name }) => name).filter((name, i) => name !== ownNames[i]);
  const kept = faults.map((fault) => notAfter(gone, fault));
  return { ...plan, faults: renamed(kept, plan.phases, chosen) };
}

/** The phases that have faults come so many times, one after the other, each time with the same faults. Of a plan without any, all do. */
export function repeated(plan: Plan, times: number): Plan {
  const comesAgain = ({ name }: Phase): boolean =>
    plan.faults.length === 0 || plan.faults.some(({ phase }) => phase === name);
  const nameOf = (name: string, time: number): string => (time === 1 ? name : `${name.slice(0, 55)} ${time}`);
  const each = Array.from({ length: times }, (_, i) => i + 1);
  const phases = plan.phases.flatMap((phase) =>
    comesAgain(phase) ? each.map((time) => ({ ...phase, name: nameOf(phase.name, time) })) : [phase],
  );
  const faults = each.flatMap((time) => plan.faults.map((fault) => ({ ...fault, phase: nameOf(fault.phase, time) })));
  return { ...plan, phases, faults: renamed(faults, phases, []) };
}

function notAfter(gone: readonly PlannedFault[], fault: PlannedFault): PlannedFault {
  const { after, ...rest } = fault;
  const earlier = gone.find(({ name }) => name === after);
  if (earlier === undefined) return fault;
  const atMs = earlier.atMs + earlier.durationMs + fault.atMs;
  return notAfter(gone, { ...rest, atMs, ...(earlier.after === undefined ? {} : { after: earlier.after }) });
}

/** Names all anew but those with a `chosen` name. The old names need only be unique in each phase, since no fault waits across phases. */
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
