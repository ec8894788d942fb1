/** The activities and states that a hunt can induce on its target, from what the kinds and the build declare. */

import { Prng } from "../../../../../base/prng.ts";
import type { FaultKind } from "../../../../faults/fault.ts";
import type { WorkloadKind } from "../../../../load/kind.ts";
import type { OperationClass } from "../../../../model/operations.ts";
import { memberCount, type Plan, roleOf } from "../../../../model/plan.ts";
import type { Activity, Draw } from "../../../../plan/ranges.ts";
import type { OwnActivity } from "../../../../targets/target.ts";
import { acceptedFault, canLastUntil, drawFactory, drawSettings } from "../context.ts";
import { acceptsWorkload, usableClasses, WRITTEN_BYTES_MAX } from "../random-load.ts";
import { FAULT_PHASE, type SearchSpace } from "../search-space.ts";

/** How often settings are drawn for each sample plan before a kind is taken not to apply. */
const ATTEMPTS_MAX = 3;

/** One way to induce an activity or a state: a fault, a workload, or the server itself, possibly after a fault. */
export interface ActivitySource {
  readonly name: string;
  readonly isState: boolean;
  /** What the kind declares. Only the name, if the build needs no kind for it. */
  readonly activity: Activity;
  readonly fault?: FaultKind;
  readonly workload?: WorkloadKind;
  /** Set if the server does this work automatically, as it starts a new WAL segment. */
  readonly automatic?: OwnActivity;
}

/** The features of a search space that the target, the host and the base plan allow. */
interface SupportedFeatures {
  readonly sources: readonly ActivitySource[];
  /** The faults that can crash a member. */
  readonly crashes: readonly FaultKind[];
  /** The faults that can hold an activity open, which widens its race windows. */
  readonly holds: readonly FaultKind[];
  readonly classes: readonly OperationClass[];
  readonly workloads: readonly WorkloadKind[];
}

/** Keyed by `faults`, because each plan gets a shallow copy of the search space. */
const SUPPORTED = new WeakMap<SearchSpace["faults"], SupportedFeatures>();

export function supportedFeatures(space: SearchSpace): SupportedFeatures {
  const supported = SUPPORTED.get(space.faults) ?? probeFeatures(space);
  SUPPORTED.set(space.faults, supported);
  return supported;
}

/** The names of the activities, without the states. */
export function activitiesOf(space: SearchSpace): readonly string[] {
  return [...new Set(supportedFeatures(space).sources.flatMap(({ name, isState }) => (isState ? [] : name)))];
}

export function sourcesOf(name: string, space: SearchSpace): readonly ActivitySource[] {
  return supportedFeatures(space).sources.filter((source) => source.name === name);
}

/** Whether the source's fault takes a member out of the cluster for a time. */
export function disablesMember({ fault }: ActivitySource): boolean {
  return fault?.losesMembers === true || fault?.ranges?.takesDown === true;
}

/** Whether the activity recurs for as long as its source lasts. */
export function repeats({ fault }: ActivitySource): boolean {
  return fault === undefined || fault.ranges?.durationMs === "phase";
}

/** The settings of a source's kind, in plan syntax. Null if the plan rules the activity out. */
export function drawSource(
  { activity, fault, workload }: ActivitySource,
  draw: Draw,
  member: string,
  prng: Prng,
): object | null {
  const kind = fault ?? workload;
  if (kind === undefined || (activity.until !== undefined && !canLastUntil(activity.until, draw))) return null;
  return activity.settings === undefined ? drawSettings(kind, draw, prng) : activity.settings(draw, member);
}

/** Keeps the features that a plan with a light load or one with a heavy load accepts. */
function probeFeatures(space: SearchSpace): SupportedFeatures {
  const prng = new Prng(0);
  const drawFor = drawFactory({ space, prng, avoided: space.avoided }, 0.5);
  const light = drawFor(samplePlan(space, 100));
  const draws = [light, drawFor(samplePlan(space, 10_000))].flatMap((draw) => Array<Draw>(ATTEMPTS_MAX).fill(draw));
  const takesFault = (kind: FaultKind, settingsOf: (draw: Draw) => object | null | undefined): boolean =>
    draws.some((draw) => {
      const written = settingsOf(draw) ?? null;
      const environment = { space, plan: draw.plan, found: space.builds };
      return written !== null && acceptedFault(kind, written, roleOf(space.target), environment) !== null;
    });
  const isPossible = (source: ActivitySource): boolean => {
    const { fault, workload, isState } = source;
    // Nothing can run in such a state unless the other members keep a quorum.
    if (isState && disablesMember(source) && light.members < 3) return false;
    if (fault !== undefined) return takesFault(fault, (draw) => drawSource(source, draw, "n1", prng));
    return draws.some((draw) => workload && acceptsWorkload(workload, drawSource(source, draw, "n1", prng), draw.plan));
  };
  const ofKinds = declaredSources(space).filter(isPossible);
  return {
    sources: [...ofKinds, ...automaticSources(space, ofKinds)],
    crashes: space.faults.filter((kind) => kind.ranges?.crashes && takesFault(kind, () => ({ member: "n1" }))),
    holds: space.faults.filter((kind) => takesFault(kind, (draw) => kind.ranges?.hold?.settings(draw, "n1"))),
    classes: usableClasses(light),
    workloads: space.workloads.filter((kind) =>
      draws.some((draw) => acceptsWorkload(kind, drawSettings(kind, draw, prng), draw.plan)),
    ),
  };
}

function samplePlan({ template, base, target }: SearchSpace, valueBytes: number): Plan {
  const loop = { kind: "open", ratePerSecond: 100, arrivals: "even" } as const;
  return {
    ...template,
    members: base?.members ?? memberCount(target, 5),
    keys: { ...template.keys, valueBytes },
    phases: [{ name: FAULT_PHASE, loop, durationMs: 1000, mix: { update: 1 }, measured: true }],
    faults: [],
  };
}

function declaredSources({ faults, workloads }: SearchSpace): readonly ActivitySource[] {
  const sourceOf = (activity: Activity): ActivitySource => ({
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

function automaticSources(
  { builds, base }: SearchSpace,
  ofKinds: readonly ActivitySource[],
): readonly ActivitySource[] {
  return (builds.initial.variations?.activities ?? []).flatMap((automatic): readonly ActivitySource[] => {
    const { name, through, bytesPerSecond = 0 } = automatic;
    if (bytesPerSecond * (base?.members ?? 1) > WRITTEN_BYTES_MAX) return [];
    if (through === undefined) return [{ name, isState: false, activity: { name }, automatic }];
    return ofKinds
      .filter((source) => through.includes(source.name))
      .map((source) => ({ ...source, name, isState: false, automatic }));
  });
}
