/**
 * Sweeps the sites of an instrumented build: each fault that acts at one site is steered to those that it has not
 * tried yet. A site becomes known when any fault acts at it, as short sleeps do at hundreds in each run. Most file
 * sites are reached by one activity only, so sweep-queue.ts also asks for crash scenarios of the activities that have
 * some left.
 */
import { SITES_MAX } from "../../../../base/control-file.ts";
import type { Prng } from "../../../../base/prng.ts";
import { POWER_LOSS } from "../../../faults/kinds/power-loss.ts";
import { KILL_AT_LOCK } from "../../../faults/kinds/stop-at-lock.ts";
import { shuffled } from "../../../faults/members/choose.ts";
import { isFileSite } from "../../../faults/members/instrumented.ts";
import { type RunEvent, wasCutShort } from "../../../model/events.ts";
import { type Failure, isLogged } from "../../../model/failure.ts";
import type { Fault, Plan, PlannedFault } from "../../../model/plan.ts";
import type { Registry } from "../../../registry.ts";
import { activitiesOf, supportedFeatures } from "../generate/directed/activities.ts";
import { activityOf } from "../generate/directed/scenario.ts";
import type { Goal } from "../generate/goal.ts";
import type { SearchSpace } from "../generate/search-space.ts";
import { type Crash, callOf, changesDirectory, earliestTier, untriedCrashes } from "./crash-order.ts";
import {
  MISSES_PER_TURN,
  NO_SURVEYS,
  reachOf,
  type Survey,
  type Surveys,
  specificityOf,
  withSurvey,
} from "./site-surveys.ts";

/** The most characters in the names that one injection waits for, since the size of a plan's file is limited. */
const PREFERRED_MAX_LENGTH = 5000;
/** How many of an activity's most specific sites an injection waits for. */
const SPECIFIC_MAX = 6;
/** How many untried file sites a crash waits for, in case the first is not reached. */
const AWAITED_MAX = 3;
/** The oldest of an activity's deferred sites beyond this number return to their tiers. */
const DEFERRED_MAX = 200;
/** The checks of how requests are served. What a crash does to the data behind them also fails another check. */
const SERVICE_CHECKS: readonly string[] = ["watch", "lock", "auth", "admin"];
/** The name under which a kill at a site is recorded if it was a power loss. */
const WITH_POWER_LOSS = `${KILL_AT_LOCK.name} with power loss`;

/** By site: the kinds of fault that have acted at it. The site that was seen last comes last. */
export type SiteRecord = Readonly<Record<string, readonly string[]>>;

/** What the hunts so far know of the sites. */
export interface Sweep {
  readonly lockSites?: SiteRecord | undefined;
  readonly surveys?: Surveys | undefined;
}

/** What one run adds to that. */
export interface RunSites {
  /** A file site at which a member crashed is listed here without that kind. */
  readonly acted: SiteRecord;
  /** The crashes at file sites after which the data changed. They count once the run has been found conclusive. */
  readonly crashed: SiteRecord;
  /** Absent unless the sweep asked for the plan. Another may owe its sites to flags that the sweep does not set. */
  readonly survey?: (Survey & Attempt) | undefined;
  /** All activities that the hunt can induce. */
  readonly activities: readonly string[];
}

/**
 * How one of the sweep's plans fared, by what its own shard knew. Shards repeat each other's crashes, and if those
 * counted as misses in the merged findings, an activity would leave the queue with its sites untried.
 */
interface Attempt {
  /** The sites and calls that its crashes waited for. */
  readonly awaited: readonly string[];
  readonly hasNewCrash: boolean;
  /** The activity's misses if this plan turns out to cover nothing. */
  readonly missesIfFruitless: number;
}

export interface SiteShare {
  readonly tried: number;
  readonly known: number;
}

/** The file sites at which a kill has been credited. */
export interface FileKills {
  /** The sites that create, rename or remove a file. Those that differ only in their callers count as one. */
  readonly firstTier: SiteShare;
  readonly all: SiteShare;
  /** The activities whose sites may not be known yet. */
  readonly unsurveyed: readonly string[];
}

/** The coverage of the lock sites, or of the file sites, by one kind of fault. */
export interface SweepProgress {
  readonly kind: string;
  readonly tried: number;
  readonly untried: readonly string[];
}

export function sitesOfRun(
  { plan, goal }: { readonly plan: Pick<Plan, "faults" | "phases">; readonly goal: Goal },
  events: readonly RunEvent[],
  space: SearchSpace,
  { lockSites = {}, surveys = NO_SURVEYS }: Sweep = {},
): RunSites {
  let acted: SiteRecord = {};
  let crashed: SiteRecord = {};
  const surveyed = new Set<string>();
  for (const event of events) {
    if (event.kind !== "lock-sites") continue;
    const planned = plan.faults.find(({ name }) => name === event.fault);
    const kind = space.registry.faults.find(({ name }) => name === planned?.fault.kind);
    const record = (kinds: readonly string[]): SiteRecord =>
      Object.fromEntries(event.sites.map((site) => [site, kinds]));
    if (planned === undefined || kind === undefined) {
      acted = mergeSites(acted, record([]));
      continue;
    }
    const isDirected = activityOf(planned, space) !== null;
    const isFileCrash = kind.ranges?.crashes === true && event.sites.every(isFileSite);
    const tried = record([recordedKind(planned.fault)]);
    acted = mergeSites(acted, isFileCrash ? record([]) : tried);
    const isTested = hasChangedAfter(planned, plan, events) || hasFailedToRestart(planned, event.atNs, events);
    if (isFileCrash && isDirected && isTested) crashed = mergeSites(crashed, tried);
    if (isDirected && kind.onlyObserves?.(planned.fault) === true) for (const site of event.sites) surveyed.add(site);
  }
  const sites = { acted, crashed, activities: activitiesOf(space) };
  const activity = sweptActivityOf(goal);
  if (activity === null) return sites;
  const awaited = plan.faults.flatMap(({ fault }) => (fault["prefer"] as readonly string[] | undefined) ?? []);
  const hasNewCrash = Object.entries(crashed).some(([site, kinds]) =>
    kinds.some((kind) => !lockSites[site]?.includes(kind)),
  );
  const isCompletedSurvey = goal.kind === "crash" && goal.crashesAtSites === 0 && surveyed.size > 0;
  const missesIfFruitless = (surveys.activities[activity]?.misses ?? 0) + Number(!isCompletedSurvey);
  return { ...sites, survey: { activity, sites: [...surveyed], awaited, hasNewCrash, missesIfFruitless } };
}

/** Null unless the goal is one of the sweep's. */
export function sweptActivityOf(goal: Goal): string | null {
  return goal.kind === "crash" && goal.crashesAtSites !== undefined ? goal.activity : null;
}

/** Whether waiving this failure may hide what a crash did: it ended the run, or failed a check of the stored data. */
export function mayHideDamage(failure: Failure): boolean {
  if (failure.kind === "violation") return !SERVICE_CHECKS.includes(failure.check);
  // The data of a member that never came back was not checked.
  if (failure.kind === "liveness") return failure.cause !== "unavailable";
  return !isLogged(failure);
}

/** Whether the run reached its end, and the faults that change the data in the phase after this crash took effect. */
function hasChangedAfter(
  crash: PlannedFault,
  plan: Pick<Plan, "faults" | "phases">,
  events: readonly RunEvent[],
): boolean {
  // A trial ends before its final checks if a member crashes unexpectedly.
  if (wasCutShort(events) || events.some((event) => event.kind === "member-exited" && event.crashed)) return false;
  const next = plan.phases[plan.phases.findIndex(({ name }) => name === crash.phase) + 1];
  const changes = plan.faults.flatMap(({ name, phase }) => (phase === next?.name ? name : []));
  return !events.some((event) => event.kind === "fault-unproven" && changes.includes(event.fault));
}

/** Whether the member crashed unexpectedly before the next phase. The site has then shown its damage. */
function hasFailedToRestart({ name }: PlannedFault, stoppedNs: number, events: readonly RunEvent[]): boolean {
  const members = events.flatMap((one) => (one.kind === "fault-injected" && one.fault === name ? one.members : []));
  const next = events
    .filter(({ atNs }) => atNs >= stoppedNs)
    .find((one) => one.kind === "phase-started" || (one.kind === "member-exited" && one.crashed));
  return next?.kind === "member-exited" && members.includes(next.member);
}

function recordedKind(fault: Fault): string {
  return fault.kind === KILL_AT_LOCK.name && fault["powerLoss"] === true ? WITH_POWER_LOSS : fault.kind;
}

/** The fields of the sweep that the run changes. */
export function afterRun(sweep: Sweep, run: RunSites, isConclusive: boolean): Sweep {
  const { lockSites: earlier = {}, surveys = NO_SURVEYS } = sweep;
  const { acted, survey } = run;
  const crashed = isConclusive ? run.crashed : {};
  const lockSites = mergeSites(mergeSites(earlier, acted), crashed);
  const changed = Object.keys(acted).length > 0 ? { lockSites } : {};
  if (survey === undefined) return changed;
  const { awaited, hasNewCrash, missesIfFruitless } = survey;
  const files = survey.sites.filter(isFileSite);
  // The first survey of a build begins the activity's sweep anew. A few sites are new in many surveys.
  const isNewBuild = files.filter((site) => reachOf(surveys, site, survey.activity) === 0).length > files.length / 2;
  const before = surveys.activities[survey.activity];
  const misses = (isConclusive && hasNewCrash) || isNewBuild ? 0 : missesIfFruitless;
  // Some sites are seen once, by chance. They would hold up the activity's other sites on each of its turns.
  const goesToBack = misses > 0 && misses % MISSES_PER_TURN === 0;
  const deferred = [...new Set([...(before?.deferred ?? []), ...(goesToBack ? awaited : [])])].slice(-DEFERRED_MAX);
  const isKnown = (site: string): boolean => Object.hasOwn(lockSites, site);
  return { ...changed, surveys: withSurvey(surveys, survey, { misses, deferred }, isKnown) };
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

/** One entry for each kind that sweeps, unless no lock site is known. */
export function sweepProgress({ lockSites = {} }: Sweep, kinds: Registry["faults"]): readonly SweepProgress[] {
  const sites = Object.keys(lockSites).filter((site) => !isFileSite(site));
  return progressOf(sweepingKinds(kinds), sites, lockSites);
}

/** The same for the file sites. Not every host allows a power loss, so that has an entry only after the first. */
export function fileSweepProgress({ lockSites = {} }: Sweep, kinds: Registry["faults"]): readonly SweepProgress[] {
  const sites = Object.keys(lockSites).filter(isFileSite);
  const all = progressOf([...sweepingKinds(kinds), WITH_POWER_LOSS], sites, lockSites);
  return all.filter(({ kind, tried }) => kind !== WITH_POWER_LOSS || tried > 0);
}

/** Null if no file site is known. */
export function fileKillsOf({ lockSites = {}, surveys }: Sweep, activities: readonly string[]): FileKills | null {
  const known = Object.keys(lockSites).filter(isFileSite);
  if (known.length === 0) return null;
  const tried = known.filter((site) => lockSites[site]?.includes(KILL_AT_LOCK.name));
  const countCalls = (sites: readonly string[]): number => new Set(sites.filter(changesDirectory).map(callOf)).size;
  return {
    firstTier: { tried: countCalls(tried), known: countCalls(known) },
    all: { tried: tried.length, known: known.length },
    unsurveyed: activities.filter((activity) => (surveys?.activities[activity]?.surveys ?? 0) === 0),
  };
}

function sweepingKinds(kinds: Registry["faults"]): readonly string[] {
  return kinds.flatMap(({ name, ranges }) => (ranges?.sweep === undefined ? [] : name));
}

function progressOf(kinds: readonly string[], names: readonly string[], sites: SiteRecord): readonly SweepProgress[] {
  if (names.length === 0) return [];
  return kinds.map((kind) => {
    const untried = untriedBy(kind, names.toSorted(), sites);
    return { kind, tried: names.length - untried.length, untried };
  });
}

function untriedBy(kind: string, names: readonly string[], sites: SiteRecord): readonly string[] {
  return names.filter((site) => !sites[site]?.includes(kind));
}

/** The crashes for the activity's next plan. They are of one tier, so either all or none are power losses. */
export function nextCrashes(sweep: Sweep, activity: string, space: SearchSpace): readonly Crash[] {
  const { lockSites = {}, surveys = NO_SURVEYS } = sweep;
  // Among equals the latest come first, since the others may be those of another build.
  const sites = Object.keys(lockSites).filter(isFileSite).reverse();
  const canLosePower = supportedFeatures(space).crashes.some(({ name }) => name === POWER_LOSS.name);
  const untried = (kind: string): readonly Crash[] => {
    const isTried = new Map(sites.map((site) => [site, lockSites[site]?.includes(kind) === true]));
    return untriedCrashes(isTried, kind === WITH_POWER_LOSS, surveys, activity);
  };
  return earliestTier([...untried(KILL_AT_LOCK.name), ...(canLosePower ? untried(WITH_POWER_LOSS) : [])]);
}

/** The plan's faults, with sites distributed among the injections of each kind that sweeps. Null if none got any. */
export function sweptFaults(
  { faults }: Pick<Plan, "faults">,
  sweep: Sweep,
  space: SearchSpace,
  prng: Prng,
): Plan["faults"] | null {
  const { lockSites = {} } = sweep;
  const added = new Map<PlannedFault, object>();
  for (const { name: kind, ranges } of space.registry.faults) {
    if (ranges?.sweep === undefined) continue;
    const ofKind = faults.filter(({ fault }) => fault.kind === kind);
    const steer = (alike: readonly PlannedFault[], sites: readonly string[], settings: object = {}): void => {
      for (const [turn, planned] of alike.entries()) {
        const share = firstThatFit(sites.filter((_, i) => i % alike.length === turn));
        if (share.length > 0) added.set(planned, { ...ranges.sweep?.(share), ...settings });
      }
    };
    for (const [activity, alike] of Map.groupBy(ofKind, (planned) => activityOf(planned, space))) {
      if (activity === null) {
        const untried = shuffled(untriedBy(kind, Object.keys(lockSites).sort(), lockSites), prng);
        // The long names of file sites get the room that is left. Only a crash scenario can try a crash at one.
        const files = ranges.crashes === true ? [] : untried.filter(isFileSite);
        steer(alike, [...untried.filter((site) => !isFileSite(site)), ...files]);
        continue;
      }
      steer(alike, specificSites(sweep, activity, kind, prng).slice(0, SPECIFIC_MAX * alike.length));
      if (kind !== KILL_AT_LOCK.name) continue;
      const crashes = nextCrashes(sweep, activity, space).slice(0, AWAITED_MAX * alike.length);
      const sites = crashes.map(({ site }) => site);
      steer(alike, sites, crashes[0]?.powerLoss ? { powerLoss: true } : {});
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

/** The sites that set the activity apart, most specific first. One that the kind has tried counts half. */
function specificSites(sweep: Sweep, activity: string, kind: string, prng: Prng): readonly string[] {
  const { lockSites = {}, surveys = NO_SURVEYS } = sweep;
  return shuffled(Object.keys(surveys.sites), prng)
    .map((site) => ({
      site,
      score: specificityOf(surveys, site, activity) / (lockSites[site]?.includes(kind) ? 2 : 1),
    }))
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
    .map(({ site }) => site);
}
