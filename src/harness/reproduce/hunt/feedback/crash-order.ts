/**
 * Orders the crashes at an activity's file sites. A build has hundreds of these, most of them the same database commit
 * with other callers, and a crash with its aftermath takes seconds. So the order decides what a short hunt finds.
 */
import { sum } from "../../../../base/sum.ts";
import { innermost } from "../../../faults/members/instrumented.ts";
import { reachOf, type Surveys } from "./site-surveys.ts";

/** The tiers of the kills, in the order of the sweep. Each is followed by a tier of power losses at the same sites. */
export const TIERS = {
  /** The calls that create, rename or remove a file, with one caller each. */
  directoryCalls: 0,
  /** The other calls, such as syncs, with one caller each. */
  otherCalls: 2,
  furtherCallers: 4,
  /** The sites that the activity's plans have waited for in vain. */
  deferred: 6,
} as const;

const DIRECTORY_CALLS: readonly string[] = ["create", "rename", "remove"];
/** The priority of a crash that leaves nearly the same files as another, relative to that one. */
const REDUNDANT_SHARE = 0.2;

export interface Crash {
  /** A site's name, or its `callOf` if any caller will do. */
  readonly site: string;
  readonly powerLoss: boolean;
  readonly tier: number;
  /** Within a tier, the highest comes first. */
  readonly priority: number;
}

/** The moment and the call of a file site, without its callers. */
export function callOf(site: string): string {
  return innermost(site, 1);
}

/** Whether the file site's call creates, renames or removes a file. */
export function changesDirectory(site: string): boolean {
  const [, call = ""] = site.split(" ", 2);
  return DIRECTORY_CALLS.includes(call);
}

/** The kills, or the power losses, that the activity can add. `sites` says of each file site whether it has had one. */
export function untriedCrashes(
  sites: ReadonlyMap<string, boolean>,
  powerLoss: boolean,
  surveys: Surveys,
  activity: string,
): readonly Crash[] {
  const { deferred = [] } = surveys.activities[activity] ?? {};
  // Every activity reaches the sites of the load, so each takes only its share of them.
  const shareOf = (site: string): number =>
    reachOf(surveys, site, activity) / Math.max(1, sum(Object.values(surveys.sites[site] ?? {})));
  const crashAt = (site: string, tier: number, share: number): Crash => ({
    site,
    powerLoss,
    tier: (deferred.includes(site) ? TIERS.deferred : tier) + Number(powerLoss),
    priority: share * (isRedundant(site, powerLoss) ? REDUNDANT_SHARE : 1),
  });
  return [...Map.groupBy([...sites.keys()], callOf)].flatMap(([call, callers]) => {
    const untried = callers.filter((site) => !sites.get(site) && shareOf(site) > 0);
    if (untried.length === 0) return [];
    if (callers.some((site) => sites.get(site)))
      return untried.map((site) => crashAt(site, TIERS.furtherCallers, shareOf(site) / Math.sqrt(callers.length)));
    const tier = changesDirectory(call) ? TIERS.directoryCalls : TIERS.otherCalls;
    return crashAt(call, tier, Math.max(...untried.map(shareOf)));
  });
}

/**
 * A kill before a call leaves much the same files as one after the previous call, or after this one if it is a sync. A
 * power loss after a call loses no more than one before the next.
 */
function isRedundant(site: string, powerLoss: boolean): boolean {
  return site.startsWith(powerLoss ? "after " : "before ");
}

/**
 * The crashes of the earliest tier, by falling priority. A plan has no others, because an injection acts at whichever
 * of its sites is visited first, and a frequent commit would always win.
 */
export function earliestTier(crashes: readonly Crash[]): readonly Crash[] {
  const earliest = Math.min(...crashes.map(({ tier }) => tier));
  return crashes.filter(({ tier }) => tier === earliest).sort((a, b) => b.priority - a.priority);
}
