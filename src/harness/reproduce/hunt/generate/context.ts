/** What all generators share: their seeded choices, and the validation of what they generate. */

import type { Prng } from "../../../../base/prng.ts";
import type { ClusterBuilds } from "../../../cluster/cluster.ts";
import type { FaultKind } from "../../../faults/fault.ts";
import { randomSettings } from "../../../faults/random-settings.ts";
import type { WorkloadKind } from "../../../load/kind.ts";
import { type FaultCondition, isFileTarget, NEEDS_SNAPSHOT, type Plan, roleOf } from "../../../model/plan.ts";
import type { Role } from "../../../model/roles.ts";
import { fewestMembers, NEEDS_TRIGGER } from "../../../plan/faults.ts";
import { parsePlan } from "../../../plan/plan.ts";
import { Draw } from "../../../plan/ranges.ts";
import { formatTarget } from "../../../plan/target.ts";
import type { KnownIssue } from "../../../policy/known-issues.ts";
import { whyImpossible } from "../../../run/launch/possible.ts";
import { FAULT_PHASE, type PlanFragment, type SearchSpace } from "./search-space.ts";

/** The share of plans that may use the trigger of a known bug, which could otherwise hide the unknown ones. */
const KNOWN_TRIGGER_SHARE = 0.25;
/** Long enough for a member to reconnect, to receive a snapshot, and to apply the writes after it. */
export const CATCH_UP_MS = 2500;

/** The input of a generator for one plan. */
export interface GeneratorContext {
  readonly seed: number;
  readonly name: string;
  readonly space: SearchSpace;
  readonly prng: Prng;
  /** The triggers of known bugs that the plan leaves out. */
  readonly avoided: readonly KnownIssue[];
}

export function drawAvoided({ avoided, rare }: SearchSpace, prng: Prng): readonly KnownIssue[] {
  return [...avoided, ...rare.filter(() => prng.float() >= KNOWN_TRIGGER_SHARE)];
}

/** Returns a function that makes the `Draw` for a partial plan, and the number of members that a fault chooses from. */
export function drawFactory(
  { space, prng, avoided }: Pick<GeneratorContext, "space" | "prng" | "avoided">,
  scale: number,
  isLightLoad = false,
): (plan: Plan, members?: number) => Draw {
  const { avoided: excluded, traffic, builds, other } = space;
  const capabilities = [...builds.initial.capabilities, ...(other?.build.capabilities ?? [])];
  return (plan, members = plan.members) =>
    new Draw(prng, { plan, members, scale, avoided, excluded, traffic, isLightLoad, capabilities });
}

/** Validates a generated plan with the parser of users' plans. Throws `PlanError`. */
export function parseGenerated(
  written: PlanFragment,
  { seed, name, space: { registry, target } }: GeneratorContext,
): Plan {
  const retarget = (): string => formatTarget(target, registry.targets);
  return { ...parsePlan(JSON.stringify(written), name, () => seed, registry, { retarget }), target };
}

/** Sections such as `clients` and `flags` are merged, setting by setting. */
export function withOverrides(drawn: PlanFragment, overrides: PlanFragment): PlanFragment {
  const merged = Object.entries(overrides).map(([key, override]) => {
    const value = drawn[key];
    return [key, typeof value === "object" ? { ...value, ...(override as object) } : override];
  });
  return { ...drawn, ...Object.fromEntries(merged) };
}

/** The kind's own choice of settings, or else any that its schema allows. */
export function drawSettings(kind: FaultKind | WorkloadKind, draw: Draw, prng: Prng): object | null {
  return kind.ranges?.settings === undefined ? randomSettings(prng, kind) : kind.ranges.settings(draw);
}

/** A fault in plan-file syntax without its schedule, and its parsed settings. */
export interface AcceptedFault {
  readonly entry: PlanFragment;
  readonly settings: unknown;
}

/** Where a fault is to be injected. */
export interface FaultEnvironment {
  readonly space: SearchSpace;
  /** The plan without faults. */
  readonly plan: Plan;
  /** The target's build, and the one that `upgrade` leads to. */
  readonly found: ClusterBuilds;
}

/** Returns null if these settings are invalid, or impossible in the plan. The caller supplies any trigger. */
export function acceptedFault(
  kind: FaultKind,
  written: object,
  role: Role | undefined,
  { space, plan, found }: FaultEnvironment,
): AcceptedFault | null {
  const { success, data: settings } = kind.settings.safeParse(written);
  if (!success) return null;
  const members = role?.count ?? plan.members;
  const named = role === undefined || role === roleOf(plan.target) ? {} : { role: role?.name };
  const fault = { kind: kind.name, ...(settings as object) };
  const faults = [{ name: kind.name, fault, phase: FAULT_PHASE, atMs: 0, durationMs: 0, ...named }];
  const isRejected =
    fewestMembers(kind, settings, role) > members ||
    (members < 3 && Object.values(written).includes("minority")) ||
    (kind.validate?.(settings, { ...plan, members }) ?? []).some(({ message }) => message !== NEEDS_TRIGGER) ||
    whyImpossible({ plan: { ...plan, faults }, registry: space.registry, found, withoutLoad: true }) !== null;
  return isRejected ? null : { entry: { [kind.name]: written, ...named }, settings };
}

/** Whether a fault of this plan can last until the condition. */
export function canLastUntil(condition: FaultCondition, draw: Draw): boolean {
  if (draw.plan.members < 3 || isFileTarget(draw.plan.target)) return false;
  return condition !== NEEDS_SNAPSHOT || !draw.avoids("snapshot-repeats-events");
}
