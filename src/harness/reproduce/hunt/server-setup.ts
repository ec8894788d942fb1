/** Draws how the members of a random plan are started: their assertions, flags and peer TLS, and a second version. */
import { isDeepStrictEqual } from "node:util";
import { UPGRADE } from "../../faults/kinds/upgrade.ts";
import { whyNoUpgrade } from "../../faults/members/upgrades.ts";
import type { Draw } from "../../plan/ranges.ts";
import type { ServerBuild } from "../../targets/target.ts";
import { FAULT_PHASE, type Ground, type Written } from "./ground.ts";

/** The time for each restart of an upgrade. Go etcd takes up to 7 s to shut down while clients are watching. */
const RESTART_MS = 8000;

/** A rolling upgrade that lasts for the whole phase of the faults. */
export interface Upgrade extends NonNullable<Ground["other"]> {
  readonly fault: Written;
  readonly durationMs: number;
  /** When the cluster runs both versions. */
  readonly mixedFromMs: number;
}

/** The upgrade of some plans, if the hunt has a second build. */
export function upgradeOf(draw: Draw, { builds, other }: Ground): Upgrade | undefined {
  if (other === undefined || draw.members === 1 || !draw.chance(0.4)) return undefined;
  const rollback = draw.chance(0.3) && whyNoUpgrade(builds.initial, other.build, true) === null;
  return {
    ...other,
    fault: { [UPGRADE.name]: { to: other.target, rollback }, phase: FAULT_PHASE },
    durationMs: RESTART_MS * draw.members * (rollback ? 2 : 1),
    mixedFromMs: RESTART_MS,
  };
}

/** A setup that all of `builds` support, in plan-file syntax. */
export function randomSetup(draw: Draw, builds: readonly ServerBuild[], seed: number): Written & { peerTls: boolean } {
  const groups = (builds[0]?.variations?.flags ?? []).filter((group) =>
    builds.every(({ variations }) => variations?.flags.some((each) => isDeepStrictEqual(each, group))),
  );
  const flags = Object.assign({}, ...groups.map((group) => (draw.chance(0.8) ? draw.scaledPick(group) : {})));
  const variables = builds.flatMap(({ variations }) => [
    variations?.assertions,
    variations?.seedVariable === undefined ? {} : { [variations.seedVariable]: seed },
  ]);
  const env = Object.assign({}, ...variables);
  const hasTls = draw.members > 1 && builds.every(({ capabilities }) => capabilities.includes("peer-tls"));
  return { flags, ...(Object.keys(env).length > 0 && { env }), peerTls: hasTls && draw.chance(0.15) };
}
