/** Changes a plan's timeline, and keeps the generated names and the `after` references of its faults consistent. */

import { type MaybeNamed, withNames } from "../../model/fault-names.ts";
import type { Phase, Plan, PlannedFault } from "../../model/plan.ts";
import { loadDurationMs } from "../../model/plan.ts";

/** A point in a run's load. */
export interface Moment {
  readonly phase: string;
  /** Since the phase started. */
  readonly afterMs: number;
  /** The faults that had been injected by then. */
  readonly faults: readonly string[];
}

/** Another run is not as quick to fail, so a cut leaves this much more time. */
const MARGIN = { factor: 1.25, ms: 500 } as const;

/** Ends the plan just after the moment, without the faults that come later. A moment after the load changes nothing. */
export function cutAfter(moment: Moment, plan: Plan): Plan {
  const index = plan.phases.findIndex(({ name }) => name === moment.phase);
  const phase = plan.phases[index];
  if (phase === undefined) return plan;
  const durationMs = Math.min(phase.durationMs, 100 * Math.ceil((moment.afterMs * MARGIN.factor + MARGIN.ms) / 100));
  const kept = withFaults(
    plan,
    plan.faults.filter(({ name }) => moment.faults.includes(name)),
  );
  return {
    ...plan,
    phases: [...plan.phases.slice(0, index), { ...phase, durationMs }],
    faults: kept.faults.map((fault) =>
      fault.phase === phase.name
        ? { ...fault, durationMs: Math.min(fault.durationMs, durationMs - fault.atMs) }
        : fault,
    ),
  };
}

/** Makes the phases `times` as long. Faults start in proportion, and only one that spans its phase lasts longer. */
export function stretched(plan: Plan, times: number): Plan {
  return {
    ...plan,
    phases: plan.phases.map((phase) => ({ ...phase, durationMs: phase.durationMs * times })),
    faults: plan.faults.map((fault) =>
      spansPhase(fault, plan)
        ? { ...fault, durationMs: fault.durationMs * times }
        : { ...fault, atMs: fault.atMs * times },
    ),
  };
}

/** Lengthens the last phase, but none of its faults, so that the load lasts at least `loadMs`. */
export function lengthenedTo(plan: Plan, loadMs: number): Plan {
  const last = plan.phases.at(-1);
  const missingMs = loadMs - loadDurationMs(plan);
  if (last === undefined || missingMs <= 0) return plan;
  return { ...plan, phases: plan.phases.with(-1, { ...last, durationMs: last.durationMs + missingMs }) };
}

export function spansPhase({ phase, atMs, durationMs }: PlannedFault, { phases }: Plan): boolean {
  return atMs === 0 && durationMs === phases.find(({ name }) => name === phase)?.durationMs;
}

/**
 * Keeps only these faults, and regenerates names that were generated, unless a threshold has one of them: it would pass
 * to another fault. A fault that followed a removed one keeps its start time.
 */
export function withFaults(plan: Plan, faults: readonly PlannedFault[]): Plan {
  const gone = plan.faults.filter((fault) => !faults.includes(fault));
  const kept = faults.map((fault) => withoutDependencyOn(gone, fault));
  if (plan.faults.some(({ name }) => plan.thresholds?.some((text) => text.includes(name))))
    return { ...plan, faults: kept };
  const ownNames = withNames(plan.faults.map(unnamed), plan.phases).map(({ name }) => name);
  const chosen = plan.faults.map(({ name }) => name).filter((name, i) => name !== ownNames[i]);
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
