/** Which upgrades and downgrades between builds are possible. */
import type { ClusterBuilds } from "../../cluster/cluster.ts";
import type { Fault, Plan, PlannedFault } from "../../model/plan.ts";
import { inOrderOfStart } from "../../plan/fault-order.ts";
import { UPGRADE_KIND } from "../../plan/faults.ts";
import type { ServerBuild } from "../../targets/target.ts";

/** The first minor version of etcd 3 that supports the Downgrade API. */
export const DOWNGRADES_FROM = 6;
/** An earlier minor version ignores the request for a learner, and adds a voter. */
const LEARNERS_FROM = 4;

/** How an upgrade goes: whether it returns to the build before it, and whether it replaces the members. */
export interface Route {
  readonly rollback: boolean;
  readonly by?: "restart" | "replacement" | undefined;
}

export function isReplacement({ by }: Pick<Route, "by">): boolean {
  return by === "replacement";
}

/**
 * Returns why members cannot switch from one build to another by this route, or null if they can.
 * Go etcd's rules: the cluster version is that of the oldest member, a member refuses data of a newer cluster version,
 * and the version moves by one minor at a time, downwards only if members can migrate their storage.
 */
export function whyNoUpgrade(from: ServerBuild, to: ServerBuild, route: Route): string | null {
  if (from.dataFormat !== to.dataFormat) return whyFormatsDiffer(from, to);
  if (from.version === undefined || to.version === undefined) return null;
  const [before, after] = [minorOf(from.version), minorOf(to.version)];
  if (Math.abs(after - before) > 1)
    return `cannot go from ${from.version} to ${to.version}: etcd upgrades and downgrades one minor version at a time`;
  if (isReplacement(route) && Math.min(before, after) < LEARNERS_FROM)
    return `cannot go from ${from.version} to ${to.version} by replacement: etcd has learners only from 3.${LEARNERS_FROM} on`;
  const goesDown = after < before || (route.rollback && after > before);
  if (!goesDown) return null;
  const [newer, older] = after > before ? [to.version, from.version] : [from.version, to.version];
  if (Math.max(before, after) < DOWNGRADES_FROM)
    return `cannot downgrade from ${newer} to ${older}: etcd supports downgrades only from 3.${DOWNGRADES_FROM} on`;
  // Enabling a downgrade lowers the cluster's version, but an older member then demands the higher one to join.
  if (isReplacement(route))
    return `cannot downgrade from ${newer} to ${older} by replacement: an older member refuses to join during a downgrade`;
  return null;
}

export function whyFormatsDiffer(from: ServerBuild, to: ServerBuild): string | null {
  if (from.dataFormat === to.dataFormat) return null;
  return `${from.dataFormat} and ${to.dataFormat} have different data formats: members cannot switch from one to the other`;
}

/**
 * Returns why one of the plan's upgrades cannot follow the build before it, or null if all of them can. A program
 * injects its faults `onDemand`, in any order, so there it is enough that some build can precede each upgrade.
 */
export function whyNoChain(plan: Plan, { initial, others }: ClusterBuilds, onDemand: boolean): string | null {
  const currentOfRole = new Map<PlannedFault["role"], ServerBuild>();
  for (const { name, role, fault } of inOrderOfStart(plan, (planned) => planned.fault.kind === UPGRADE_KIND)) {
    const into = others.get(String(fault["to"])) as ServerBuild;
    const route = fault as Fault & Route;
    const reason = whyNoUpgrade(currentOfRole.get(role) ?? initial, into, route);
    const canPrecede = (build: ServerBuild): boolean => build !== into && whyNoUpgrade(build, into, route) === null;
    if (reason !== null && !(onDemand && [initial, ...others.values()].some(canPrecede)))
      return `fault ${name}: ${reason}`;
    if (!route.rollback) currentOfRole.set(role, into);
  }
  return null;
}

/** The minor versions of two builds, if both are known and they differ. */
export function minorChange(from: ServerBuild, to: ServerBuild): { readonly from: number; readonly to: number } | null {
  if (from.version === undefined || to.version === undefined) return null;
  const change = { from: minorOf(from.version), to: minorOf(to.version) };
  return change.from === change.to ? null : change;
}

function minorOf(version: string): number {
  return Number(version.split(".")[1]);
}
