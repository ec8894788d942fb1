/**
 * Orders the crashes at an activity's file sites. A build has hundreds of these, most of them the same database commit
 * with other callers, and a crash with its aftermath takes seconds. So the order decides what a short hunt finds.
 */
import { groupBy } from "../../../../base/group-by.ts";
import { sum } from "../../../../base/sum.ts";
import { innermost } from "../../../faults/members/instrumented.ts";
import { reachOf, type Surveys } from "./site-surveys.ts";

/** The priority of a crash that leaves nearly the same files as another, relative to that one. */
const REDUNDANT_SHARE = 0.2;
/** An injection also waits for sites with this share of its first site's priority, in case that is not reached. */
const FALLBACK_SHARE = 0.5;

export interface Crash {
  readonly site: string;
  readonly powerLoss: boolean;
  /** Above 0, and at most 1. */
  readonly priority: number;
}

/** What one injection waits for. */
interface CrashChoice {
  readonly sites: readonly string[];
  readonly powerLoss: boolean;
}

/** A kill and a power loss at each of the file sites that the activity reaches, by falling priority. */
export function orderedCrashes(sites: readonly string[], surveys: Surveys, activity: string): readonly Crash[] {
  const byCall = groupBy(sites, (site) => innermost(site, 1));
  const crashes = sites.flatMap((site) => {
    const reach = reachOf(surveys, site, activity);
    if (reach === 0) return [];
    // Every activity reaches the sites of the load, so each takes only its share of them.
    const share = reach / Math.max(1, sum(Object.values(surveys.sites[site] ?? {})));
    const callers = byCall.get(innermost(site, 1))?.length ?? 1;
    return [false, true].map((powerLoss) => ({
      site,
      powerLoss,
      priority: (share / Math.sqrt(callers)) * (isRedundant(site, powerLoss) ? REDUNDANT_SHARE : 1),
    }));
  });
  return crashes.sort((a, b) => b.priority - a.priority);
}

/**
 * A kill before a call leaves much the same files as one after the previous call, or after this one if it is a sync. A
 * power loss after a call loses no more than one before the next.
 */
function isRedundant(site: string, powerLoss: boolean): boolean {
  return site.startsWith(powerLoss ? "after " : "before ");
}

/**
 * Distributes ordered crashes among at most `count` injections. An injection acts at whichever of its sites is visited
 * first, so a frequent site of low priority would always win if it were among them. After `misses` plans without a
 * new crash, the later ones get their turn, since the first may be out of reach.
 */
export function distributeCrashes(ordered: readonly Crash[], count: number, misses: number): readonly CrashChoice[] {
  const skipped = (misses * count) % Math.max(1, ordered.length);
  const crashes = [...ordered.slice(skipped), ...ordered.slice(0, skipped)];
  const firsts = crashes.slice(0, count);
  return firsts.map((first) => {
    const { powerLoss } = first;
    const peers = firsts.filter((crash) => crash.powerLoss === powerLoss);
    const sites = crashes
      .filter((crash) => crash.powerLoss === powerLoss)
      .filter((_, i) => peers[i % peers.length] === first)
      .filter(({ priority }) => priority >= FALLBACK_SHARE * first.priority)
      .map(({ site }) => site);
    return { sites, powerLoss };
  });
}
