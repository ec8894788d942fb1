import type { ServerBuild } from "../../cluster/cluster.ts";

/** The first whose members can be told to get ready for an older release. */
const DOWNGRADES_FROM = 6;

/**
 * Why members cannot go over from one build to another, and back if `back`, without losing what they store; null when they can. Go etcd's
 * own rules: a member refuses data of a cluster whose version is above its own, a cluster's version is that of its oldest member, it moves
 * by one minor version at a time, and down only where a member can rewrite its data for the older release.
 */
export function upgradeRefusal(from: ServerBuild, to: ServerBuild, back: boolean): string | null {
  if (from.kind !== to.kind)
    return "the data of Go etcd and of etcd-ts are different: members cannot go over from one to the other";
  if (from.kind === "ts" || from.version === undefined || to.version === undefined) return null;
  const [before, after] = [minorOf(from.version), minorOf(to.version)];
  if (Math.abs(after - before) > 1)
    return `etcd moves by one minor version at a time, so not from ${from.version} to ${to.version}`;
  const goesDown = after < before || (back && after > before);
  if (!goesDown || Math.max(before, after) >= DOWNGRADES_FROM) return null;
  const [newer, older] = after > before ? [to.version, from.version] : [from.version, to.version];
  return `etcd goes back to an older minor version only from 3.${DOWNGRADES_FROM} on, so not from ${newer} to ${older}`;
}

/** Whether members have to be told first that an older release follows: its version as etcd's request wants it, "3.6.0"; null: they need not. */
export function announcedDowngrade(from: ServerBuild, to: ServerBuild): string | null {
  if (from.version === undefined || to.version === undefined || minorOf(to.version) >= minorOf(from.version))
    return null;
  return `3.${minorOf(to.version)}.0`;
}

function minorOf(version: string): number {
  return Number(version.split(".")[1]);
}
