/** Which upgrades and downgrades between two builds are possible. */
import type { ServerBuild } from "../../targets/target.ts";

/** The first minor version of etcd 3 that supports the Downgrade API. */
const DOWNGRADES_FROM = 6;

/**
 * Returns why members cannot switch from one build to another (and back, if `back`) on their data, or null if they can.
 * Go etcd's rules: the cluster version is that of the oldest member, a member refuses data of a newer cluster version,
 * and the version moves by one minor at a time, downwards only if members can migrate their storage.
 */
export function whyNoUpgrade(from: ServerBuild, to: ServerBuild, back: boolean): string | null {
  if (from.dataFormat !== to.dataFormat)
    return `${from.dataFormat} and ${to.dataFormat} have different data formats: members cannot switch from one to the other`;
  if (from.version === undefined || to.version === undefined) return null;
  const [before, after] = [minorOf(from.version), minorOf(to.version)];
  if (Math.abs(after - before) > 1)
    return `cannot go from ${from.version} to ${to.version}: etcd upgrades and downgrades one minor version at a time`;
  const goesDown = after < before || (back && after > before);
  if (!goesDown || Math.max(before, after) >= DOWNGRADES_FROM) return null;
  const [newer, older] = after > before ? [to.version, from.version] : [from.version, to.version];
  return `cannot downgrade from ${newer} to ${older}: etcd supports downgrades only from 3.${DOWNGRADES_FROM} on`;
}

/** The version to pass to the Downgrade API ("3.6.0") before this switch, or null if the switch is no downgrade. */
export function downgradeVersion(from: ServerBuild, to: ServerBuild): string | null {
  if (from.version === undefined || to.version === undefined || minorOf(to.version) >= minorOf(from.version))
    return null;
  return `3.${minorOf(to.version)}.0`;
}

function minorOf(version: string): number {
  return Number(version.split(".")[1]);
}
