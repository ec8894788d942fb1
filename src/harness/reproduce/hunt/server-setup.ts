/**
 * Adds to a random plan what depends on the build under test: its assertions, flags, peer TLS, failpoints and a second
 * version. The choices have their own PRNG, so a seed gives the same load on every target.
 */
import { isDeepStrictEqual } from "node:util";
import type { Prng } from "../../../base/prng.ts";
import { CORRUPT } from "../../faults/kinds/corrupt.ts";
import { DISK } from "../../faults/kinds/disk.ts";
import { FAILPOINT } from "../../faults/kinds/failpoint.ts";
import { POWER_LOSS } from "../../faults/kinds/power-loss.ts";
import { UPGRADE } from "../../faults/kinds/upgrade.ts";
import { POINT_NAMES } from "../../faults/members/failpoints.ts";
import { whyNoUpgrade } from "../../faults/members/upgrades.ts";
import type { ServerBuild } from "../../targets/target.ts";

/** The phase of a random plan in which faults are injected. */
export const FAULT_PHASE = "steady";
/** A fault lasts at least two seconds, because verifying injected latency takes several delayed responses. */
export const FAULT_MS = { min: 2000, max: 3000, latestStart: 2000 } as const;
/** The time for each restart of an upgrade. Go etcd takes up to 7 s to shut down while clients are watching. */
const RESTART_MS = 8000;

/** A fault in plan-file syntax, under the name of its kind. */
export interface GeneratedFault {
  readonly phase: string;
  readonly at?: string;
  readonly [key: string]: unknown;
}

/** The parts of a plan in plan-file syntax that are changed after it was generated. */
export interface GeneratedPlan {
  readonly name: string;
  readonly members: number;
  readonly phases: readonly { readonly name: string; readonly duration: string }[];
  readonly faults: readonly GeneratedFault[];
  readonly peerTls?: boolean;
  readonly [key: string]: unknown;
}

/** A second build, to which some plans upgrade. */
export interface OtherBuild {
  /** The target as the user wrote it. */
  readonly target: string;
  readonly build: ServerBuild;
}

/** Returns the plan with a random setup that `build`, and `other` if the plan upgrades to it, supports. */
export function withServerSetup(
  plan: GeneratedPlan,
  prng: Prng,
  build: ServerBuild,
  other?: OtherBuild,
): GeneratedPlan {
  const withPercent = (percent: number): boolean => prng.below(100) < percent;
  const isAlone = plan.faults.some((fault) => CORRUPT.name in fault);
  const upgrade = withPercent(40) && plan.members > 1 && !isAlone ? other : undefined;
  const builds = upgrade === undefined ? [build] : [build, upgrade.build];
  const allHave = (wanted: ServerBuild["capabilities"][number]): boolean =>
    builds.every(({ capabilities }) => capabilities.includes(wanted));
  const groups = (build.variations?.flags ?? []).filter((group) =>
    builds.every(({ variations }) => variations?.flags.some((each) => isDeepStrictEqual(each, group))),
  );
  const flags = Object.assign({}, ...groups.map((group) => (withPercent(50) ? prng.pick(group) : {})));
  const env = Object.assign({}, ...builds.map(({ variations }) => variations?.assertions));
  let { faults } = plan;
  if (withPercent(60) && allHave("failpoints") && faults.length > 0 && !isAlone)
    faults = [...faults.slice(0, prng.below(2)), randomFailpoint(prng, plan.members)];
  const peerTls = withPercent(40) && allHave("peer-tls") && plan.members > 1 && faults.every(sparesCertificates);
  const whole = { ...plan, flags, faults, ...(Object.keys(env).length > 0 && { env }), ...(peerTls && { peerTls }) };
  if (upgrade === undefined) return whole;
  return withUpgrade(whole, upgrade.target, withPercent(30) && whyNoUpgrade(build, upgrade.build, true) === null);
}

/** Members write their self-signed certificates into the data directory, and Go etcd does not sync them. */
export function sparesCertificates(fault: GeneratedFault): boolean {
  return !(POWER_LOSS.name in fault || DISK.name in fault);
}

/** A panic, or less often a sleep, at a point that a cluster of this size can reach. */
export function randomFailpoint(prng: Prng, members: number): GeneratedFault {
  const point = prng.pick(POINT_NAMES.filter((each) => (FAILPOINT.minMembers?.({ point: each }) ?? 1) <= members));
  const sleep = prng.below(4) === 0 ? { sleep: prng.pick(["20ms", "1s"]) } : {};
  const times = { at: `${prng.below(FAULT_MS.latestStart)}ms`, duration: `${FAULT_MS.min}ms` };
  return { [FAILPOINT.name]: { point, ...sleep }, phase: FAULT_PHASE, ...times };
}

/** Makes the faults' phase a rolling upgrade, and delays the other faults until the cluster runs both versions. */
function withUpgrade(plan: GeneratedPlan, to: string, rollback: boolean): GeneratedPlan {
  const duration = `${RESTART_MS * plan.members * (rollback ? 2 : 1)}ms`;
  const delayed = plan.faults.map((fault) => ({
    ...fault,
    at: `${RESTART_MS + Number.parseInt(fault.at ?? "0", 10)}ms`,
  }));
  return {
    ...plan,
    phases: plan.phases.map((phase) => (phase.name === FAULT_PHASE ? { ...phase, duration } : phase)),
    faults: [{ [UPGRADE.name]: { to, rollback }, phase: FAULT_PHASE }, ...delayed],
  };
}
