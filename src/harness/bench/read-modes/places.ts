/** What the clients of each role or site saw in one run: in the healthy cluster, and on each side of each partition. */
import type { RunHistory } from "../../history/run-history.ts";
import type { RunEvent } from "../../model/events.ts";
import { faultSpans } from "../../model/fault-spans.ts";
import type { ReadMode } from "../../model/operations.ts";
import type { Samples } from "../../model/samples.ts";
import { HEALING_NS } from "../../model/sides.ts";
import { membersAt, siteOf } from "../../model/topology.ts";
import { type Disturbances, disturbancesOf, type Figure } from "./disturbance.ts";
import { greatest, type Observation, observationsOf, type Service, serviceOf } from "./observations.ts";
import { ACCESS_MODES, type AccessMode, type ClusterSetup, ownTopology } from "./options.ts";
import { AFTER_PARTITION_MS, BEFORE_PARTITION_MS, partitionMs, STEADY_PHASE } from "./plan.ts";

/** Some members, and what their clients got from each access mode. The two read modes are those of gets. */
export interface Place extends Readonly<Record<AccessMode, Service>> {
  /** Absent if the load has no lists. */
  readonly lists?: Readonly<Record<ReadMode, Service>>;
  readonly name: string;
  /** Whether the leader was here when the interval began. */
  readonly hasLeader: boolean;
  readonly hasQuorum: boolean;
}

export interface Partition {
  readonly durationNs: number;
  /** The site that led when the partition began. Absent without the plan's sites, or if no leader was known. */
  readonly leaderSite?: string;
  readonly isolated: Place;
  readonly others: Place;
  /** The greatest age over time on the smaller side, from the start of the partition. Null while reads fail. */
  readonly ages: readonly { readonly atNs: number; readonly mode: AccessMode; readonly ageNs: number | null }[];
}

export interface Places {
  /** The healthy cluster by role, and by site if it ran in the plan's. Both are empty if the run ended too early. */
  readonly byRole: readonly Place[];
  readonly bySite: readonly Place[];
  readonly partitions: readonly Partition[];
}

interface Interval {
  readonly fromNs: number;
  readonly toNs: number;
  readonly countedUntilNs: number;
}

const AGE_BUCKETS = 50;
/** The time for all links to be cut and to drain. A side without a quorum is measured only after it. */
const CUTTING_NS = 1e9;

export function placesOf(setup: ClusterSetup, history: RunHistory, samples: Samples): Places {
  const { events, header } = history;
  const steady = steadyInterval(events);
  if (steady === null) return { byRole: [], bySite: [], partitions: [] };
  const topology = ownTopology(setup);
  const hasLists = "range" in setup.workload.mix;
  const deadlineNs = setup.workload.deadlineMs * 1e6;
  const observations = observationsOf(history, steady.fromNs, deadlineNs);
  const disturbances = disturbancesOf(samples, steady.fromNs);
  const through = (members: readonly string[]): readonly Observation[] =>
    observations.filter(({ member }) => members.includes(member));
  const except = (members: readonly string[]): readonly string[] =>
    header.members.filter((member) => !members.includes(member));
  const placeOf = (name: string, members: readonly string[], interval: Interval): Place => {
    const hasLeader = members.some((member) => member === leaderAt(events, interval.fromNs));
    const hasQuorum = interval === steady || members.length > header.members.length / 2;
    const fromNs = interval.fromNs + (hasQuorum ? 0 : CUTTING_NS);
    const election = events.findLast(({ kind, atNs }) => kind === "leader" && atNs > fromNs && atNs < interval.toNs);
    const electedNs = hasQuorum && interval !== steady ? election?.atNs : undefined;
    const service = (mode: AccessMode, isList = false): Service => {
      const own = through(members).filter((one) => one.mode === mode && (one.isList ?? false) === isList);
      const measured = serviceIn(own, { ...interval, fromNs }, disturbances, electedNs);
      return hasQuorum || mode === "serializable" ? measured : withoutQuorum(measured);
    };
    const reads = (isList: boolean): Record<ReadMode, Service> => ({
      linearizable: service("linearizable", isList),
      serializable: service("serializable", isList),
    });
    return {
      name,
      hasLeader,
      hasQuorum,
      ...reads(false),
      watch: service("watch"),
      ...(hasLists && { lists: reads(true) }),
    };
  };
  const healthy = (name: string, members: readonly string[]): Place[] =>
    members.length === 0 ? [] : [placeOf(name, members, steady)];

  const partitions = faultSpans(events).flatMap(({ name, members, fromNs, toNs }): Partition[] => {
    if (toNs === null || events.some((event) => event.kind === "fault-unproven" && event.fault === name)) return [];
    // The event follows the last link's heal, which on a busy host is long after the planned end.
    const endNs = Math.min(toNs, fromNs + partitionMs(setup) * 1e6) - HEALING_NS;
    // A request that starts within one timeout of the end may succeed only because the partition heals.
    const interval = { fromNs, toNs: endNs, countedUntilNs: endNs - deadlineNs };
    if (interval.countedUntilNs <= fromNs) return [];
    const isolated = placeOf(name.replace(/^cut-/, ""), members, interval);
    const others = placeOf("others", except(members), interval);
    const ages = agesAround(through(isolated.hasQuorum ? except(members) : members), fromNs, toNs);
    const leader = leaderAt(events, fromNs);
    const site = topology && leader !== undefined && { leaderSite: siteOf(topology, leader) };
    return [{ durationNs: toNs - fromNs, ...site, isolated, others, ages }];
  });
  const leaders = header.members.filter(
    (member, _, all) => all.length === 1 || member === leaderAt(events, steady.fromNs),
  );
  return {
    byRole: [...healthy("leader", leaders), ...healthy("follower", except(leaders))],
    bySite: topology?.sites.flatMap((site) => healthy(site, membersAt(site, header.members, topology))) ?? [],
    partitions,
  };
}

/** The places with their lists in place of their gets. Empty if the load has no lists. */
export function ofLists(places: readonly Place[]): readonly Place[] {
  return places.flatMap((place) => (place.lists === undefined ? [] : { ...place, ...place.lists }));
}

/**
 * The partition that stands for all, if possible one that cut the leader off. One that left no quorum comes last,
 * because no write succeeds in it, and so no data ages.
 */
export function mainPartition({ partitions }: Places): Partition | undefined {
  const withQuorum = partitions.filter((partition) => sidesOf(partition).majority.hasQuorum);
  return withQuorum.find((partition) => sidesOf(partition).minority.hasLeader) ?? withQuorum[0] ?? partitions[0];
}

/** An isolated site may hold most members. After an even split, `majority` has no quorum either. */
export function sidesOf({ isolated, others }: Partition): { readonly minority: Place; readonly majority: Place } {
  return isolated.hasQuorum ? { minority: others, majority: isolated } : { minority: isolated, majority: others };
}

function steadyInterval(events: readonly RunEvent[]): Interval | null {
  const [start, end] = events.filter((event) => "phase" in event && event.phase === STEADY_PHASE);
  if (start === undefined || end === undefined) return null;
  return { fromNs: start.atNs, toNs: end.atNs, countedUntilNs: end.atNs };
}

function leaderAt(events: readonly RunEvent[], ns: number): string | undefined {
  return events.filter((event) => event.kind === "leader").findLast(({ atNs }) => atNs <= ns)?.member;
}

/** Latencies count from `electedNs` on. With the election in them, they would depend on the partition's length. */
function serviceIn(
  observations: readonly Observation[],
  { fromNs, toNs, countedUntilNs }: Interval,
  disturbances: Disturbances,
  electedNs?: number,
): Service {
  const attempts = [...waitingAt(observations, fromNs), ...within(observations, fromNs, toNs)];
  const whole = serviceOf(attempts, countedUntilNs, toNs, disturbances);
  if (electedNs === undefined) return whole;
  const elected = serviceOf(within(observations, electedNs, toNs), toNs, toNs, disturbances);
  const { p50Ns, p99Ns, indicative } = elected;
  const isLatency = (figure: Figure): boolean => figure === "p50" || figure === "p99";
  const disturbed = [...elected.disturbed.filter(isLatency), ...whole.disturbed.filter((one) => !isLatency(one))];
  return { ...whole, p50Ns, p99Ns, indicative, disturbed };
}

/** Linearizable reads and watches need a quorum, so their failures without one are not the host's doing. */
function withoutQuorum(service: Service): Service {
  return { ...service, disturbed: service.disturbed.filter((figure) => figure !== "answered") };
}

function within(all: readonly Observation[], fromNs: number, toNs: number): readonly Observation[] {
  return all.filter(({ atNs }) => atNs >= fromNs && atNs < toNs);
}

/** The attempts that were in flight at `fromNs`. If they hang, the pause begins then, and not with the next one. */
function waitingAt(all: readonly Observation[], fromNs: number): readonly Observation[] {
  return within(all, -Infinity, fromNs).flatMap((one): Observation | [] =>
    one.endNs > fromNs ? { ...one, atNs: fromNs, onlyFor: "pause" } : [],
  );
}

function agesAround(observations: readonly Observation[], fromNs: number, toNs: number): Partition["ages"] {
  const firstNs = fromNs - BEFORE_PARTITION_MS * 1e6;
  const bucketNs = (toNs + AFTER_PARTITION_MS * 1e6 - firstNs) / AGE_BUCKETS;
  // A read is placed at its response. Otherwise one that waited for the heal would seem served during the partition.
  const placed = observations
    .filter(({ onlyFor }) => onlyFor !== "pause")
    .map((seen) => (seen.mode === "watch" ? seen : { ...seen, atNs: seen.atNs + (seen.latencyNs ?? 0) }));
  const endsNs = Array.from({ length: AGE_BUCKETS }, (_, i) => Math.round(firstNs + (i + 1) * bucketNs));
  return ACCESS_MODES.flatMap((mode) =>
    endsNs.flatMap((endNs) => {
      const agesNs = within(placed, endNs - bucketNs, endNs).flatMap((one) => (one.mode === mode ? [one.ageNs] : []));
      return agesNs.length === 0 ? [] : { atNs: endNs - fromNs, mode, ageNs: greatest(agesNs) };
    }),
  );
}
