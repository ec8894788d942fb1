/**
 * Suggests the `topology` that gives the round trips of a plan's `latency` faults. A fault that lasts for a whole phase
 * leaves that phase no healthy time, so nothing shows what another fault changed, or that the cluster recovered.
 */
import { stringify } from "yaml";
import { sum } from "../../base/sum.ts";
import { LATENCY, type Latency } from "../faults/kinds/latency.ts";
import { isOneLink } from "../faults/network/selection.ts";
import { CLIENTS } from "../model/consequence.ts";
import { coversPhase, isFileTarget, memberNames, type Phase, type Plan, type PlannedFault } from "../model/plan.ts";
import {
  endsOf,
  isChosenEnd,
  isSiteChoice,
  longestRttMs,
  membersAt,
  rttMsBetween,
  siteOf,
  type Topology,
} from "../model/topology.ts";
import { topologySchema } from "../plan/topology.ts";
import { isHarmless } from "../policy/network.ts";
import type { Registry } from "../registry.ts";
import { launchedSettings, spareCount } from "./launch/extra-targets.ts";

/** The round trip between two members, or a member and `CLIENTS`, in milliseconds. */
type RttMsBetween = (one: string, other: string) => number;

/** The sites of the members, and of the clients if they have one. */
type Placement = Pick<Topology, "sites" | "members" | "clients" | "leader">;

const SITE_NAMES = [..."abcdefghijklmnopqrstuvwxyz"];

/** One line for each topology that the plan's phases call for. */
export function topologySuggestions(plan: Plan, registry: Registry): readonly string[] {
  // A topology would also delay the links to a target file's other roles.
  if (isFileTarget(plan.target) && plan.target.roles.length > 1) return [];
  const members = memberNames(plan.members + spareCount(plan, registry));
  const timing = { ...plan.clients, ...launchedSettings(plan, registry) };
  const phases = plan.phases.flatMap((phase) => {
    const delays = plan.faults.filter((fault) => isSteadyDelay(fault, phase));
    const topology = delays.length === 0 ? null : equivalentTopology(delays.map(latencyOf), members, plan.topology);
    if (topology === null) return [];
    // Liveness counts the jitter in full.
    const jitterMs = 2 * sum(delays.map((fault) => latencyOf(fault).jitterMs));
    if (!isHarmless(longestRttMs(topology) + jitterMs, timing)) return [];
    const hasOtherFault = plan.faults.some((fault) => fault.phase === phase.name && !delays.includes(fault));
    const text = topologyYaml(topology);
    return text === null ? [] : [{ phase, delays, hasOtherFault, text }];
  });
  // The same delay in another phase, such as the warm-up, must go too, or it would be added to the topology's.
  return [...Map.groupBy(phases, ({ text }) => text)].flatMap(([text, same]) => {
    const phase = same.find(({ hasOtherFault }) => hasOtherFault)?.phase;
    const delays = same.flatMap((one) => one.delays);
    return phase === undefined ? [] : [suggestionText(plan, phase, delays, same.length, text)];
  });
}

function suggestionText(
  plan: Plan,
  phase: Phase,
  delays: readonly PlannedFault[],
  phases: number,
  text: string,
): string {
  const names = delays.map(({ name }) => name);
  const covering = delays.find((fault) => fault.phase === phase.name) as PlannedFault;
  const differences = [
    ...(phases < plan.phases.length ? ["in every phase"] : []),
    ...(delays.some((fault) => latencyOf(fault).jitterMs > 0) ? ["without jitter"] : []),
  ];
  const isInThreshold = plan.thresholds?.some((threshold) => names.some((name) => threshold.includes(name)));
  return [
    `fault ${covering.name} lasts for all of the phase ${phase.name}, so no time in it counts as healthy, and availability after its other faults is not checked:`,
    `${["for the same round trips", ...differences].join(", ")},`,
    `replace ${names.join(" and ")}${plan.topology === undefined ? "" : " and the plan's topology"} with \`topology: ${text}\`${isInThreshold ? ", and rename the intervals in `thresholds`" : ""}`,
  ].join(" ");
}

function latencyOf({ fault }: PlannedFault): Latency {
  return fault as unknown as Latency;
}

function isSteadyDelay(planned: PlannedFault, phase: Phase): boolean {
  if (planned.fault.kind !== LATENCY.name || planned.phase !== phase.name || !coversPhase(planned, phase)) return false;
  const { kilobytesPerSecond, everyMs } = latencyOf(planned);
  return kilobytesPerSecond === null && everyMs === undefined && planned.fault["app"] === undefined;
}

/** Null if no topology has these round trips. An `existing` one keeps its sites, because faults may name them. */
function equivalentTopology(
  delays: readonly Latency[],
  members: readonly string[],
  existing: Topology | undefined,
): Topology | null {
  const cast = castOf(delays, members, existing);
  if (cast === null) return null;
  const rttMs: RttMsBetween = (one, other) => {
    const addedMs = sum(delays.map((delay) => addedRttMs(delay, one, other, members, cast, existing)));
    return Math.round(((existing === undefined ? 0 : rttMsBetween(existing, one, other)) + addedMs) * 1000) / 1000;
  };
  const placement = existing === undefined ? placementFor(members, rttMs) : withClientSite(existing, members, rttMs);
  const topology = withRoundTrips(placement, members, rttMs);
  const isExact = pairsOf([...members, CLIENTS]).every(([a, b]) => rttMsBetween(topology, a, b) === rttMs(a, b));
  if (!isExact) return null;
  return cast.leader === undefined ? topology : { ...topology, leader: siteOf(topology, cast.leader) };
}

/** The members that stand for the roles that the delays name. The topology then moves the leadership to match. */
interface Cast {
  readonly leader?: string;
  readonly followers: readonly string[];
}

function castOf(delays: readonly Latency[], members: readonly string[], existing?: Topology): Cast | null {
  const namesRole = delays.some(
    ({ between, member }) =>
      member === "leader" ||
      member === "follower" ||
      (isOneLink(between) && endsOf(between).some((end) => isChosenEnd(end, existing))),
  );
  if (!namesRole) return { followers: [] };
  const named = delays.flatMap(({ between, member }) => [...endsOf(between), member]);
  const free = members.filter((member) => !named.includes(member));
  const [leader] = existing?.leader === undefined ? free : membersAt(existing.leader, members, existing);
  return leader === undefined ? null : { leader, followers: free.filter((member) => member !== leader) };
}

/** What a `latency` fault adds to the round trip between two ends. It selects links as `selectLinks` does. */
function addedRttMs(
  { between, member, direction, delayMs }: Latency,
  one: string,
  other: string,
  members: readonly string[],
  { leader, followers }: Cast,
  existing?: Topology,
): number {
  const at = (place: string, follower = 0): readonly (string | undefined)[] => {
    if (!isChosenEnd(place, existing)) return membersAt(place, members, existing);
    return [place === "leader" ? leader : followers[follower]];
  };
  if (isOneLink(between)) {
    const [first, second] = endsOf(between);
    const [a, b] = [at(first), at(second, first === "follower" ? 1 : 0)];
    return (a.includes(one) && b.includes(other)) || (a.includes(other) && b.includes(one)) ? 2 * delayMs : 0;
  }
  if ((between === "clients") !== [one, other].includes(CLIENTS)) return 0;
  if (member === null) return 2 * delayMs;
  const chosen = isSiteChoice(member) ? membersAt(member.site, members, existing) : at(member);
  return chosen.includes(one) === chosen.includes(other) ? 0 : (direction === null ? 2 : 1) * delayMs;
}

/** As few sites as the round trips allow: members share one if nothing tells them apart. */
function placementFor(members: readonly string[], rttMs: RttMsBetween): Placement {
  const distances = (member: string): string =>
    [...members, CLIENTS].map((end) => (end === member ? 0 : rttMs(member, end))).join();
  const groups = [...Map.groupBy(members, distances).values()];
  const sites = SITE_NAMES.slice(0, groups.length);
  const placed = groups.flatMap((group, i) => group.map((member) => [member, sites[i] as string] as const));
  return withClientSite({ sites, members: Object.fromEntries(placed) }, members, rttMs);
}

/** Adds a site for the clients if their links are delayed, and lists only the members that are not round-robin. */
function withClientSite(placement: Placement, members: readonly string[], rttMs: RttMsBetween): Placement {
  const before = { ...placement, rttMs: 0 };
  const home = placement.clients;
  const isDelayed = (member: string): boolean => rttMs(member, CLIENTS) > 0;
  const needsSite = members.some((one) => isDelayed(one) && (home === undefined || siteOf(before, one) === home));
  const clients = needsSite ? SITE_NAMES.find((name) => !placement.sites.includes(name)) : home;
  const sites = [...placement.sites, ...(needsSite && clients !== undefined ? [clients] : [])];
  const moved = members
    .map((member) => [member, siteOf(before, member)] as const)
    .filter(([member, site]) => siteOf({ sites, rttMs: 0 }, member) !== site);
  return { sites, members: Object.fromEntries(moved), clients, leader: placement.leader };
}

/** The most frequent round trip becomes `rtt`, and the others `links`. */
function withRoundTrips(placement: Placement, members: readonly string[], rttMs: RttMsBetween): Topology {
  const placed = { ...placement, rttMs: 0 };
  const endIn = (site: string): string | undefined =>
    membersAt(site, members, placed)[0] ?? (site === placement.clients ? CLIENTS : undefined);
  const links = pairsOf(placement.sites).flatMap(([a, b]) => {
    const [one, other] = [endIn(a), endIn(b)];
    return one === undefined || other === undefined ? [] : [[`${a}/${b}`, rttMs(one, other)] as const];
  });
  const [[usualMs] = [0]] = [...Map.groupBy(links, ([, ms]) => ms)].sort(([, a], [, b]) => b.length - a.length);
  return { ...placement, rttMs: usualMs, links: Object.fromEntries(links.filter(([, ms]) => ms !== usualMs)) };
}

function pairsOf(ends: readonly string[]): readonly (readonly [string, string])[] {
  return ends.flatMap((one, i) => ends.slice(i + 1).map((other) => [one, other] as const));
}

/** The topology on one line. Null if a plan cannot have it, as with too many sites. */
function topologyYaml({ sites, rttMs, links = {}, members = {}, clients, leader }: Topology): string | null {
  const written = {
    sites,
    rtt: `${rttMs}ms`,
    links: Object.fromEntries(Object.entries(links).map(([link, ms]) => [link, `${ms}ms`])),
    members,
    clients,
    leader,
  };
  if (!topologySchema.safeParse(written).success) return null;
  const given = Object.entries(written).filter(([, value]) => value !== undefined && Object.keys(value).length > 0);
  const style = { collectionStyle: "flow", lineWidth: 0 } as const;
  return stringify(Object.fromEntries(given), style).trim().replace("[ ", "[").replace(" ]", "]");
}
