/**
 * Learns which activity reaches which site of an instrumented build. In a survey, a member records the sites that it
 * visits during one activity. Those of the load and of timers are among them, so only many surveys tell them apart.
 */
import { sum } from "../../../base/sum.ts";

export interface Surveys {
  /** By activity: the number of its surveys, and of its latest plans that crashed at no new file site. */
  readonly activities: Readonly<Record<string, { readonly surveys: number; readonly misses: number }>>;
  /** By site and activity: the number of surveys that saw it. */
  readonly sites: Readonly<Record<string, Readonly<Record<string, number>>>>;
}

export const NO_SURVEYS: Surveys = { activities: {}, sites: {} };

/** What one plan saw of an activity. It has no sites if the plan could not be drawn, or its run ended early. */
export interface Survey {
  readonly activity: string;
  readonly sites: readonly string[];
}

/** Adds a plan's survey, and forgets the sites that are no longer known. */
export function withSurvey(
  earlier: Surveys,
  { activity, sites: seen }: Survey,
  isMiss: boolean,
  isKnown: (site: string) => boolean,
): Surveys {
  const { surveys = 0, misses = 0 } = earlier.activities[activity] ?? {};
  const sites = new Map(Object.entries(earlier.sites));
  for (const site of seen) sites.set(site, { ...sites.get(site), [activity]: (sites.get(site)?.[activity] ?? 0) + 1 });
  const counts = { surveys: surveys + Number(seen.length > 0), misses: isMiss ? misses + 1 : 0 };
  return {
    activities: { ...earlier.activities, [activity]: counts },
    sites: Object.fromEntries([...sites].filter(([site]) => isKnown(site))),
  };
}

/** The share of the activity's surveys that saw the site. */
export function reachOf({ activities, sites }: Surveys, site: string, activity: string): number {
  return (sites[site]?.[activity] ?? 0) / (activities[activity]?.surveys || 1);
}

/** How much more surely this activity reaches the site than the others do. At most 0 for a site that all reach. */
export function typicalityOf(surveys: Surveys, site: string, activity: string): number {
  const others = Object.entries(surveys.activities).filter(([name, counts]) => name !== activity && counts.surveys > 0);
  const elsewhere = sum(others.map(([name]) => reachOf(surveys, site, name))) / (others.length || 1);
  return reachOf(surveys, site, activity) - elsewhere;
}
