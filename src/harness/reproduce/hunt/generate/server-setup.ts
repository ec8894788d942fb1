/** Draws how the members of a random plan are started: their assertions, flags and peer TLS, and a second version. */

import { isDeepStrictEqual } from "node:util";
import { sum } from "../../../../base/sum.ts";
import { UPGRADE } from "../../../faults/kinds/upgrade.ts";
import { whyNoUpgrade } from "../../../faults/members/upgrades.ts";
import type { Plan, PlanFlags } from "../../../model/plan.ts";
import type { Draw } from "../../../plan/ranges.ts";
import { settingsOf } from "../../../plan/workloads.ts";
import type { ServerBuild } from "../../../targets/target.ts";
import { FAULT_PHASE, type PlanFragment, type SearchSpace } from "./search-space.ts";

/** The time for each restart of an upgrade. Go etcd takes up to 7 s to shut down while clients are watching. */
const RESTART_MS = 8000;
/** The share of plans that draw from each group of a build's variations. */
const SHARES = { flags: 0.8, features: 0.2 } as const;
/**
 * The most leases with which a plan keeps the assertions of its build. With its assertions, Go etcd 3.6 and later
 * compares two copies of all leases after every step of Raft, even after a heartbeat. On two cores, 400 leases more
 * than double the latency of three members. From about 1,000 leases, the steps can arrive faster than they are checked,
 * so that a healthy cluster does not recover in time. The limit applies to every build, because a build does not say
 * what its assertions cost.
 */
const ASSERTED_LEASES_MAX = 400;

/** A rolling upgrade that lasts for the whole phase of the faults. */
export interface Upgrade extends NonNullable<SearchSpace["other"]> {
  readonly fault: PlanFragment;
  readonly durationMs: number;
  /** When the cluster runs both versions. */
  readonly mixedFromMs: number;
}

/** The upgrade of most swarm plans, if the hunt has a second build. */
export function upgradeOf(draw: Draw, { builds, other }: SearchSpace): Upgrade | undefined {
  if (other === undefined || draw.members === 1 || !draw.chance(0.7)) return undefined;
  const rollback = draw.chance(0.3) && whyNoUpgrade(builds.initial, other.build, { rollback: true }) === null;
  return {
    ...other,
    fault: { [UPGRADE.name]: { to: other.target, rollback }, phase: FAULT_PHASE },
    durationMs: RESTART_MS * draw.members * (rollback ? 2 : 1),
    mixedFromMs: RESTART_MS,
  };
}

/** A setup that all of `builds` support, in plan-file syntax. */
export function randomSetup(
  draw: Draw,
  builds: readonly ServerBuild[],
  seed: number,
): { readonly flags: PlanFlags; readonly env?: PlanFlags; readonly peerTls: boolean } {
  const flags = joined([...drawnFlags(draw, builds, "flags"), ...drawnFlags(draw, builds, "features")]);
  const variables = builds.flatMap(({ variations }) => [
    variations?.assertions,
    variations?.seedVariable === undefined ? {} : { [variations.seedVariable]: seed },
  ]);
  const env = Object.assign({}, ...variables);
  const hasTls =
    draw.members > 1 &&
    builds.every(({ capabilities, variations }) => capabilities.includes("peer-tls") && variations?.peerTls !== false);
  return { flags, ...(Object.keys(env).length > 0 && { env }), peerTls: hasTls && draw.chance(0.15) };
}

/**
 * Removes the assertions that `randomSetup` has switched on, if the plan has so many leases that they could overload
 * its cluster. A variable that the base plan sets is the user's choice, and is kept.
 */
export function withoutCostlyAssertions(plan: Plan, { registry, builds, other, base }: SearchSpace): Plan {
  const leases = registry.workloads.map((kind) => {
    const settings = settingsOf(plan, kind);
    return settings === null ? 0 : (kind.mostLeases?.(settings, plan) ?? 0);
  });
  if (sum(leases) <= ASSERTED_LEASES_MAX) return plan;
  const assertions = { ...builds.initial.variations?.assertions, ...other?.build.variations?.assertions };
  const { env = {}, ...bare } = plan;
  const kept = Object.entries(env).filter(([name]) => !(name in assertions) || base?.env?.[name] !== undefined);
  return kept.length === 0 ? bare : { ...plan, env: Object.fromEntries(kept) };
}

/** Those of `wanted` that the build's variations have, under the names that they have there. */
export function variedOnly(wanted: PlanFlags, { variations }: ServerBuild): PlanFlags {
  const varied = (variations?.flags ?? []).flat().flatMap((flags) => Object.keys(flags));
  return Object.fromEntries(
    Object.entries(wanted).flatMap(([name, value]) =>
      [name, `experimental-${name}`].filter((own) => varied.includes(own)).map((own) => [own, value]),
    ),
  );
}

function drawnFlags(draw: Draw, builds: readonly ServerBuild[], part: keyof typeof SHARES): readonly PlanFlags[] {
  const groups = (builds[0]?.variations?.[part] ?? []).filter((group) =>
    builds.every(({ variations }) => variations?.[part]?.some((each) => isDeepStrictEqual(each, group))),
  );
  return groups.flatMap((group) => (draw.chance(SHARES[part]) ? [draw.scaledPick(group)] : []));
}

function joined(drawn: readonly PlanFlags[]): PlanFlags {
  const gates = drawn.flatMap((flags) => flags["feature-gates"] ?? []);
  return Object.assign({}, ...drawn, gates.length > 0 && { "feature-gates": gates.join(",") });
}
