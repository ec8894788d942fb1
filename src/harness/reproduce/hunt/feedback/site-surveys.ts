/**
 * The coverage map of each activity on an instrumented build. In a survey, a member records the sites that it
 * visits during one activity. Those of the load and of timers are among them, so only many surveys tell them apart.
 */
import { sum } from "../../../../base/sum.ts";

/** An activity no longer counts as reaching a site whose reach has fallen below this. */
const REACH_MIN = 0.1;

/** After this many plans in a row without a new site, an activity goes to the back of the sweep's queue. */
export const MISSES_PER_TURN = 2;

/** How the sweep's plans for one activity have fared. */
interface Attempts {
  /** The number of the latest plans that tried no further file site. */
  readonly misses: number;
  /** The sites and calls that it was waiting for when it went to the back. Absent up to 0.5.0. */
  readonly deferred?: readonly string[] | undefined;
}

export interface Surveys {
  /** By activity, with the number of its surveys. */
  readonly activities: Readonly<Record<string, Attempts & { readonly surveys: number }>>;
  /** By site and activity: its `reachOf`. */
  readonly sites: Readonly<Record<string, Readonly<Record<string, number>>>>;
}

export const NO_SURVEYS: Surveys = { activities: {}, sites: {} };

/** What one plan saw of an activity. It has no sites if the plan could not be drawn, or its run ended early. */
export interface Survey {
  readonly activity: string;
  readonly sites: readonly string[];
}

/** Adds a plan's survey, and forgets the sites that are no longer known or reached. */
export function withSurvey(
  earlier: Surveys,
  { activity, sites: seen }: Survey,
  attempts: Attempts,
  isKnown: (site: string) => boolean,
): Surveys {
  const surveys = earlier.activities[activity]?.surveys ?? 0;
  const activities = { ...earlier.activities, [activity]: { surveys: surveys + Number(seen.length > 0), ...attempts } };
  if (seen.length === 0) return { ...earlier, activities };
  const isSeen = new Set(seen);
  const sites: Record<string, Readonly<Record<string, number>>> = {};
  for (const site of new Set([...Object.keys(earlier.sites), ...seen])) {
    const now = Number(isSeen.has(site));
    const reach = surveys === 0 ? now : (reachOf(earlier, site, activity) + now) / 2;
    const { [activity]: _, ...others } = earlier.sites[site] ?? {};
    const reaches = reach < REACH_MIN ? others : { ...others, [activity]: Number(reach.toFixed(2)) };
    if (isKnown(site) && Object.keys(reaches).length > 0) sites[site] = reaches;
  }
  return { activities, sites };
}

/**
 * How reliably the activity reaches the site, from 0 to 1. The latest survey counts as much as all earlier ones,
 * because a site's name has line numbers, which change with the build.
 */
export function reachOf({ sites }: Surveys, site: string, activity: string): number {
  return sites[site]?.[activity] ?? 0;
}

/** How much more reliably this activity reaches the site than the others do. At most 0 for a site that all reach. */
export function specificityOf(surveys: Surveys, site: string, activity: string): number {
  const others = Object.entries(surveys.activities).filter(([name, counts]) => name !== activity && counts.surveys > 0);
  const elsewhere = sum(others.map(([name]) => reachOf(surveys, site, name))) / (others.length || 1);
  return reachOf(surveys, site, activity) - elsewhere;
}
