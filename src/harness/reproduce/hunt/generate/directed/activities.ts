/** The activities and states that a hunt can bring about on its target, from what the kinds and the build declare. */

import { Prng } from "../../../../../base/prng.ts";
import type { FaultKind } from "../../../../faults/fault.ts";
import type { WorkloadKind } from "../../../../load/kind.ts";
import type { OperationClass } from "../../../../model/operations.ts";
import { memberCount, type Plan, roleOf } from "../../../../model/plan.ts";
import type { Activity, Draw } from "../../../../plan/ranges.ts";
import type { OwnActivity } from "../../../../targets/target.ts";
import { acceptedFault, canLastUntil, drawSettings, drawsOf } from "../context.ts";
import { acceptsWorkload, usableClasses, WRITTEN_BYTES_MAX } from "../random-load.ts";
import { FAULT_PHASE, type Ground } from "../search-space.ts";

/** How often settings are drawn for each sample plan before a kind is taken not to apply. */
const TRIES = 3;

/** One way to bring an activity or a state about: a fault, a workload, or the build, which a fault may set off. */
export interface Source {
  readonly name: string;
  readonly isState: boolean;
  /** What the kind declares. Only the name, if the build needs no kind for it. */
  readonly activity: Activity;
  readonly fault?: FaultKind;
  readonly workload?: WorkloadKind;
  readonly own?: OwnActivity;
}

/** What the target, the host and the base plan allow. */
interface Repertoire {
  readonly sources: readonly Source[];
  readonly crashes: readonly FaultKind[];
  readonly holds: readonly FaultKind[];
  readonly classes: readonly OperationClass[];
  readonly workloads: readonly WorkloadKind[];
}

/** By the faults of a ground, which its copies for each plan share. */
const REPERTOIRES = new WeakMap<Ground["faults"], Repertoire>();

export function repertoireOf(ground: Ground): Repertoire {
  const repertoire = REPERTOIRES.get(ground.faults) ?? tryKinds(ground);
  REPERTOIRES.set(ground.faults, repertoire);
  return repertoire;
}

/** The names of the activities, without the states. */
export function activitiesOf(ground: Ground): readonly string[] {
  return [...new Set(repertoireOf(ground).sources.flatMap(({ name, isState }) => (isState ? [] : name)))];
}

export function sourcesOf(name: string, ground: Ground): readonly Source[] {
  return repertoireOf(ground).sources.filter((source) => source.name === name);
}

/** Whether the source's fault takes a member out of the cluster for a time. */
export function takesOut({ fault }: Source): boolean {
  return fault?.losesMembers === true || fault?.ranges?.takesDown === true;
}

/** Whether the activity recurs for as long as its source lasts. */
export function repeats({ fault }: Source): boolean {
  return fault === undefined || fault.ranges?.durationMs === "phase";
}

/** The settings of a source's kind, in plan syntax. Null if the plan rules the activity out. */
export function drawSource(
  { activity, fault, workload }: Source,
  draw: Draw,
  member: string,
  prng: Prng,
): object | null {
  const kind = fault ?? workload;
  if (kind === undefined || (activity.until !== undefined && !canLastUntil(activity.until, draw))) return null;
  return activity.settings === undefined ? drawSettings(kind, draw, prng) : activity.settings(draw, member);
}

/** Keeps what a plan with a light load or one with a heavy load accepts. */
function tryKinds(ground: Ground): Repertoire {
  const prng = new Prng(0);
  const drawFor = drawsOf({ ground, prng, avoided: ground.avoided }, 0.5);
  const light = drawFor(samplePlan(ground, 100));
  const draws = [light, drawFor(samplePlan(ground, 10_000))].flatMap((draw) => Array<Draw>(TRIES).fill(draw));
  const takesFault = (kind: FaultKind, settingsOf: (draw: Draw) => object | null | undefined): boolean =>
    draws.some((draw) => {
      const written = settingsOf(draw) ?? null;
      const surroundings = { ground, plan: draw.plan, found: ground.builds };
      return written !== null && acceptedFault(kind, written, roleOf(ground.target), surroundings) !== null;
    });
  const isPossible = (source: Source): boolean => {
    const { fault, workload, isState } = source;
    // Nothing meets such a state unless the other members keep a quorum.
    if (isState && takesOut(source) && light.members < 3) return false;
    if (fault !== undefined) return takesFault(fault, (draw) => drawSource(source, draw, "n1", prng));
    return draws.some((draw) => workload && acceptsWorkload(workload, drawSource(source, draw, "n1", prng), draw.plan));
  };
  const ofKinds = declaredSources(ground).filter(isPossible);
  return {
    sources: [...ofKinds, ...ownSources(ground, ofKinds)],
    crashes: ground.faults.filter((kind) => kind.ranges?.crashes && takesFault(kind, () => ({ member: "n1" }))),
    holds: ground.faults.filter((kind) => takesFault(kind, (draw) => kind.ranges?.hold?.settings(draw, "n1"))),
    classes: usableClasses(light),
    workloads: ground.workloads.filter((kind) =>
      draws.some((draw) => acceptsWorkload(kind, drawSettings(kind, draw, prng), draw.plan)),
    ),
  };
}

function samplePlan({ start, base, target }: Ground, valueBytes: number): Plan {
  const loop = { kind: "open", ratePerSecond: 100, arrivals: "even" } as const;
  return {
    ...start,
    members: base?.members ?? memberCount(target, 5),
    keys: { ...start.keys, valueBytes },
    phases: [{ name: FAULT_PHASE, loop, durationMs: 1000, mix: { update: 1 }, measured: true }],
    faults: [],
  };
}

function declaredSources({ faults, workloads }: Ground): readonly Source[] {
  const sourceOf = (activity: Activity): Source => ({
    name: activity.name,
    isState: activity.isState === true,
    activity,
  });
  return [
    ...faults.flatMap((fault) => (fault.ranges?.activities ?? []).map((one) => ({ ...sourceOf(one), fault }))),
    ...workloads.flatMap((workload) =>
      (workload.ranges?.activities ?? []).map((one) => ({ ...sourceOf(one), workload })),
    ),
  ];
}

function ownSources({ builds, base }: Ground, ofKinds: readonly Source[]): readonly Source[] {
  return (builds.initial.variations?.activities ?? []).flatMap((own): readonly Source[] => {
    const { name, through, bytesPerSecond = 0 } = own;
    if (bytesPerSecond * (base?.members ?? 1) > WRITTEN_BYTES_MAX) return [];
    if (through === undefined) return [{ name, isState: false, activity: { name }, own }];
    return ofKinds
      .filter((source) => through.includes(source.name))
      .map((source) => ({ ...source, name, isState: false, own }));
  });
}
