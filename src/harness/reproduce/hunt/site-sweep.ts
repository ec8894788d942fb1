/**
 * Sweeps the sites of an instrumented build: each fault that acts at one site is steered to those that it has not
 * tried yet. A site becomes known when any fault acts at it, as short sleeps do at hundreds in each run. Most file
 * sites are reached by one activity only, so the sweep also asks for crash scenarios of the activities that have some
 * left.
 */
import { SITES_MAX } from "../../../base/control-file.ts";
import { groupBy } from "../../../base/group-by.ts";
import type { Prng } from "../../../base/prng.ts";
import { sum } from "../../../base/sum.ts";
import { DELAY_LOCKS } from "../../faults/kinds/delay-locks.ts";
import { POWER_LOSS } from "../../faults/kinds/power-loss.ts";
import { KILL_AT_LOCK } from "../../faults/kinds/stop-at-lock.ts";
import { shuffled } from "../../faults/members/choose.ts";
import { isFileSite } from "../../faults/members/instrumented.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Fault, Plan, PlannedFault } from "../../model/plan.ts";
import type { Registry } from "../../registry.ts";
import { activitiesOf, repertoireOf } from "./activities.ts";
import type { Aim } from "./aim.ts";
import type { CrashAim } from "./crash-scenario.ts";
import type { Ground } from "./ground.ts";
import { activityOf } from "./scenario.ts";
import { NO_SURVEYS, reachOf, type Survey, type Surveys, typicalityOf, withSurvey } from "./site-surveys.ts";

/** The most characters in the names that one injection waits for, since the size of a plan's file is limited. */
const PREFERRED_MAX_LENGTH = 5000;
/** How many of an activity's most typical sites an injection waits for. */
const TYPICAL_MAX = 6;
/** The most plans that the file sites take. These are long, so that is about half of the time. */
const FILE_SHARE = 0.3;
/** With fewer crashes left than this, the share falls in proportion. An activity without a survey counts as many. */
const FULL_SHARE_CRASHES = 10;
/** The name under which a kill at a site is recorded if it was a power loss. */
const WITH_POWER_LOSS = `${KILL_AT_LOCK.name} with power loss`;

/** By site: the kinds of fault that have acted at it. The site that was seen last comes last. */
export type SiteRecord = Readonly<Record<string, readonly string[]>>;

/** What the hunts so far know of the sites. */
interface Sweep {
  readonly lockSites?: SiteRecord | undefined;
  readonly surveys?: Surveys | undefined;
}

/** What one run adds to that. */
export interface RunSites {
  readonly acted: SiteRecord;
  /** Absent unless its aim was a crash on a build with sites. */
  readonly survey?: Survey | undefined;
}

/** How far one kind of fault has come through the lock sites, or through the file sites. */
export interface SweepProgress {
  readonly kind: string;
  readonly isOfFiles?: true;
  readonly tried: number;
  readonly untried: readonly string[];
}

/** The crashes that are left at the file sites of one activity. The surest sites come first. */
interface Crashes {
  readonly kills: readonly string[];
  readonly powerLosses: readonly string[];
}

export function sitesOfRun(
  { plan, aim }: { readonly plan: Pick<Plan, "faults">; readonly aim: Aim },
  events: readonly RunEvent[],
  ground: Ground,
): RunSites {
  let acted: SiteRecord = {};
  const surveyed = new Set<string>();
  for (const event of events) {
    if (event.kind !== "lock-sites") continue;
    const planned = plan.faults.find(({ name }) => name === event.fault);
    const kinds = planned === undefined ? [] : [recordedKind(planned.fault)];
    acted = mergeSites(acted, Object.fromEntries(event.sites.map((site) => [site, kinds])));
    if (planned?.fault.kind !== DELAY_LOCKS.name || activityOf(planned, ground) === null) continue;
    for (const site of event.sites) surveyed.add(site);
  }
  if (aim.kind !== "crash" || !hasSites(ground)) return { acted };
  return { acted, survey: { activity: aim.activity, sites: [...surveyed] } };
}

function recordedKind(fault: Fault): string {
  return fault.kind === KILL_AT_LOCK.name && fault["powerLoss"] === true ? WITH_POWER_LOSS : fault.kind;
}

function hasSites(ground: Ground): boolean {
  return ground.start.apps === undefined && repertoireOf(ground).crashes.some(({ name }) => name === KILL_AT_LOCK.name);
}

/** The fields of the sweep that the run changes. */
export function afterRun({ lockSites: earlier = {}, surveys = NO_SURVEYS }: Sweep, { acted, survey }: RunSites): Sweep {
  const lockSites = mergeSites(earlier, acted);
  const changed = Object.keys(acted).length > 0 ? { lockSites } : {};
  if (survey === undefined) return changed;
  const isProgress = Object.entries(acted).some(
    ([site, kinds]) => isFileSite(site) && kinds.some((kind) => !earlier[site]?.includes(kind)),
  );
  return { ...changed, surveys: withSurvey(surveys, survey, !isProgress, (site) => Object.hasOwn(lockSites, site)) };
}

/** A site's name has a line number, so each new build brings new sites. Those not seen for longest are forgotten. */
export function mergeSites(earlier: SiteRecord, later: SiteRecord): SiteRecord {
  const merged = new Map(Object.entries(earlier));
  for (const [site, kinds] of Object.entries(later)) {
    const all = new Set([...(merged.get(site) ?? []), ...kinds]);
    merged.delete(site);
    // Releases up to 0.4.0 had one site for all callers of a lock's wrapper, which no fault acts at any more.
    merged.delete(site.replace(/ < .*/, ""));
    merged.set(site, [...all]);
  }
  return Object.fromEntries([...merged].slice(-SITES_MAX));
}

/** For each kind that sweeps, one entry for the lock sites and one for the file sites, unless none is known. */
export function sweepProgress({ lockSites = {} }: Sweep, kinds: Registry["faults"]): readonly SweepProgress[] {
  const names = Object.keys(lockSites).sort();
  const sweeping = kinds.flatMap(({ name, ranges }) => (ranges?.sweep === undefined ? [] : name));
  const progressOf = (kind: string, sites: readonly string[]): readonly SweepProgress[] => {
    const untried = untriedBy(kind, sites, lockSites);
    return sites.length === 0 ? [] : [{ kind, tried: sites.length - untried.length, untried }];
  };
  const locks = names.filter((site) => !isFileSite(site));
  const ofFiles = [...sweeping, WITH_POWER_LOSS].flatMap((kind) => progressOf(kind, names.filter(isFileSite)));
  return [
    ...sweeping.flatMap((kind) => progressOf(kind, locks)),
    ...ofFiles.map((progress) => ({ ...progress, isOfFiles: true as const })),
  ];
}

function untriedBy(kind: string, names: readonly string[], sites: SiteRecord): readonly string[] {
  return names.filter((site) => !sites[site]?.includes(kind));
}

/** A site loses power only after a kill has shown that it can be reached. */
function crashesLeft({ lockSites = {}, surveys = NO_SURVEYS }: Sweep, activity: string, ground: Ground): Crashes {
  const reach = (site: string): number => reachOf(surveys, site, activity);
  // Among equals the latest come first, since the others may be those of another build.
  const sites = Object.keys(lockSites)
    .filter((site) => isFileSite(site) && reach(site) > 0)
    .reverse()
    .sort((a, b) => reach(b) - reach(a));
  const killed = sites.filter((site) => lockSites[site]?.includes(KILL_AT_LOCK.name));
  const canLosePower = repertoireOf(ground).crashes.some(({ name }) => name === POWER_LOSS.name);
  return {
    kills: untriedBy(KILL_AT_LOCK.name, sites, lockSites),
    powerLosses: canLosePower ? untriedBy(WITH_POWER_LOSS, killed, lockSites) : [],
  };
}

/** The aim of a plan that the file sites take, or null. An activity is as likely as its remaining crashes are many. */
export function sweepAim(sweep: Sweep, ground: Ground, prng: Prng): CrashAim | null {
  if (!hasSites(ground)) return null;
  const { surveys = NO_SURVEYS } = sweep;
  const candidates = activitiesOf(ground).map((activity) => {
    const { surveys: count = 0, misses = 0 } = surveys.activities[activity] ?? {};
    const { kills, powerLosses } = crashesLeft(sweep, activity, ground);
    const likely = sum([...kills, ...powerLosses].map((site) => reachOf(surveys, site, activity)));
    // Some sites are seen once, by chance, and no plan reaches them again.
    const weight = (count === 0 ? FULL_SHARE_CRASHES : likely) / 4 ** misses;
    return { activity, weight, crashes: Math.max(1, Math.ceil(likely)) };
  });
  const total = sum(candidates.map(({ weight }) => weight));
  let position = (prng.float() / FILE_SHARE) * Math.max(total, FULL_SHARE_CRASHES);
  for (const { activity, weight, crashes } of candidates) {
    position -= weight;
    if (position < 0) return { kind: "crash", activity, crashesAtSites: crashes };
  }
  return null;
}

/** The plan's faults, with sites shared out among the injections of each kind that sweeps. Null if none got any. */
export function sweptFaults(
  { faults }: Pick<Plan, "faults">,
  sweep: Sweep,
  ground: Ground,
  prng: Prng,
): Plan["faults"] | null {
  const { lockSites = {} } = sweep;
  const added = new Map<PlannedFault, object>();
  for (const { name: kind, ranges } of ground.registry.faults) {
    if (ranges?.sweep === undefined) continue;
    const ofKind = faults.filter(({ fault }) => fault.kind === kind);
    const steer = (alike: readonly PlannedFault[], sites: readonly string[], settings: object = {}): void => {
      for (const [turn, planned] of alike.entries()) {
        const share = firstThatFit(sites.filter((_, i) => i % alike.length === turn));
        if (share.length > 0) added.set(planned, { ...ranges.sweep?.(share), ...settings });
      }
    };
    for (const [activity, alike] of groupBy(ofKind, (planned) => activityOf(planned, ground))) {
      if (activity === null) {
        steer(alike, shuffled(untriedBy(kind, Object.keys(lockSites).sort(), lockSites), prng));
        continue;
      }
      steer(alike, typicalSites(sweep, activity, kind, prng).slice(0, TYPICAL_MAX * alike.length));
      if (kind !== KILL_AT_LOCK.name) continue;
      const { kills, powerLosses } = crashesLeft(sweep, activity, ground);
      const killers = Math.ceil((alike.length * kills.length) / (kills.length + powerLosses.length || 1));
      steer(alike.slice(0, killers), kills);
      steer(alike.slice(killers), powerLosses, { powerLoss: true });
    }
  }
  if (added.size === 0) return null;
  return faults.map((planned) => ({ ...planned, fault: { ...planned.fault, ...added.get(planned) } }));
}

function firstThatFit(sites: readonly string[]): readonly string[] {
  const fitting: string[] = [];
  let length = 0;
  for (const site of sites) {
    length += site.length;
    if (length > PREFERRED_MAX_LENGTH) break;
    fitting.push(site);
  }
  return fitting;
}

/** The sites that set the activity apart, most typical first. One that the kind has tried counts half. */
function typicalSites(sweep: Sweep, activity: string, kind: string, prng: Prng): readonly string[] {
  const { lockSites = {}, surveys = NO_SURVEYS } = sweep;
  return shuffled(Object.keys(surveys.sites), prng)
    .map((site) => ({ site, score: typicalityOf(surveys, site, activity) / (lockSites[site]?.includes(kind) ? 2 : 1) }))
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
    .map(({ site }) => site);
}
